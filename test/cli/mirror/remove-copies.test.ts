import t, { type Test } from 'tap'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'

const copyOf = (Node: string, id: string) => ({ Node, Meta: { 'muster-cluster-id': id }, ModifyIndex: 7 })
const all = [copyOf('Member', 'own'), copyOf('gone', 'own'), copyOf('foreign', 'other'), { Node: 'agent', Meta: {} }]

/** Returns the nodes that the command deletes, or its error if it deletes none. */
async function removeCopies(
  t: Test,
  flags: readonly string[],
  { nodes = all, ClusterID = 'own', Export = false, members = [{ Name: 'member' }] } = {},
): Promise<string> {
  const { port, requests } = await startApiStub(t, {
    'GET /v1/catalog/nodes': { body: nodes },
    'GET /v1/health/state/any': {
      body: [{ Node: 'unmarked', CheckID: 'musterHealth', Output: 'Exported by the muster cluster own' }],
    },
    'GET /v1/operator/mirror': { body: { ClusterID, Export } },
    'GET /v1/agent/members': { body: members },
    'PUT /v1/txn': { body: {} },
  })
  const { err } = await commandLine(['mirror', 'remove-copies', `-from=127.0.0.1:${port}`, ...flags], { port })
  return requests.flatMap(request => /"Node":"(\w+)"/.exec(request)?.[1] ?? []).join() || err
}

void t.test("remove-copies deletes only one cluster's copies, and with -stale only those without a member", async t => {
  t.equal(await removeCopies(t, []), 'Member,gone')
  t.equal(await removeCopies(t, ['-cluster-id=other']), 'foreign')
  t.equal(await removeCopies(t, ['-stale'], { Export: true }), 'gone')
  t.equal(await removeCopies(t, [], { nodes: [{ Node: 'unmarked', Meta: {} }] }), 'unmarked')
})

void t.test('remove-copies deletes nothing if it is unclear which nodes are meant', async t => {
  t.match(await removeCopies(t, ['-cluster-id=']), /needs an ID/)
  t.match(await removeCopies(t, ['-cluster-id=own', '-stale']), /cannot be combined/)
  t.match(await removeCopies(t, [], { ClusterID: '' }), /in no muster cluster/)
  t.match(await removeCopies(t, [], { Export: true }), /the export is running/)
  t.match(await removeCopies(t, ['-stale'], { members: [] }), /shows no members/)
  t.match(await removeCopies(t, [], { nodes: [] }), /shows no nodes/)
})
