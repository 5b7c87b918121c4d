import t from 'tap'
import { revokeMachine } from '../../../src/acl/store/index.js'
import { authorizeRegister, memberLeft, register, type Catalog } from '../../../src/catalog/index.js'
import { denialOf } from '../../../src/catalog/txn/authorize.js'
import type { TxnOp } from '../../../src/catalog/txn/types.js'
import { errorCode } from '../../../src/lib/errors.js'
import { hours } from '../../../src/lib/time/duration.js'
import type { Caller } from '../../../src/model/acl/access.js'
import { addJoinToken, addMember, newMachine, tryEnroll, type TestMachine } from '../../acl/store/enrollments.js'
import { callerAllowed, callerBoundTo } from '../../support/caller.js'
import { openCatalog, uuid } from '../samples.js'

void t.test("the denial of a registration with another node's ID names that node only to its readers", async t => {
  const { catalog } = await openCatalog(t)
  const node = { node: 'vault', id: uuid('1'), address: '192.0.2.1' }
  await catalog.execute(register(node))
  const renameWith =
    (...permissions: readonly string[]) =>
    () => {
      authorizeRegister(callerAllowed('node:write:mine', ...permissions), catalog, { ...node, node: 'mine' })
    }
  t.throws(renameWith('node:read:vault'), { code: 'ACL_DENIED', hint: /vault/ })
  t.throws(renameWith(), { code: 'ACL_DENIED', hint: /^(?!.*vault)/ })
})

/** Whether a registration and a transaction may write this node, or this service on it. */
function allowed(caller: Caller, catalog: Catalog, { id = '', service = '' }): readonly boolean[] {
  const node = { node: 'mine', id, address: '192.0.2.3' }
  const op = service === '' ? { kind: 'node', node } : { kind: 'service', node: 'mine', service: { name: service } }
  const inTransaction = denialOf(caller, { ...op, verb: 'set', index: 0 } as TxnOp, catalog) === undefined
  try {
    authorizeRegister(caller, catalog, { ...node, ...(service !== '' && { service: { name: service } }) })
    return [true, inTransaction]
  } catch (error) {
    if (errorCode(error) !== 'ACL_DENIED') throw error
    return [false, inTransaction]
  }
}

type Step = (catalog: Catalog, machine: TestMachine) => Promise<unknown>
const enrolls: Step = async (catalog, machine) => tryEnroll(catalog, machine, await addJoinToken(catalog))
const leaves: Step = (catalog, { nodeId }) => catalog.execute(memberLeft(nodeId, hours(1)))
const isRebuilt: Step = (catalog, { node }) => addMember(catalog, newMachine(node))
const isRemoved: Step = (catalog, { node, nodeId }) =>
  catalog.execute(revokeMachine({ node, datacenter: 'dc1', isSecondary: false }, nodeId, 0))
const isRegistered: Step = (catalog, { node, nodeId: id }) =>
  catalog.execute(register({ node, id, address: '192.0.2.1' }))
const isShadowed: Step = (catalog, { nodeId: node }) => catalog.execute(register({ node, address: '192.0.2.1' }))

/** What a machine has done, and whether its ID is then free for a bound token. */
const histories: readonly (readonly [string, string, readonly Step[], boolean])[] = [
  ['a member that reboots', 'other', [addMember, leaves], false],
  ['an enrollment without a member, as after a restore', 'other', [enrolls], false],
  ['a node whose ID is also the name of a node', 'other', [isRegistered, isShadowed], false],
  ['an enrolled machine that has a new ID', 'other', [enrolls, isRebuilt], true],
  ['a removed machine', 'other', [enrolls, isRemoved], true],
  ['the machine of the token', 'MINE', [enrolls, addMember, leaves], true],
]

void t.test('a bound token cannot give its node an ID that another machine holds', async t => {
  for (const [title, node, steps, isFree] of histories) {
    const { catalog } = await openCatalog(t)
    const machine = newMachine(node)
    for (const step of steps) await step(catalog, machine)
    t.strictSame(allowed(callerBoundTo('mine'), catalog, { id: machine.nodeId.toUpperCase() }), [isFree, isFree], title)
    t.strictSame(allowed(callerBoundTo('mine'), catalog, { id: uuid('9') }), [true, true], `${title}: a new ID`)
  }
})

void t.test('a rule for exactly one service covers its other spellings, unless a rule denies them', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ node: 'other', address: '192.0.2.1', service: { name: 'DB' } }))
  for (const [rules, isAllowed] of [
    [['service:write:db'], true],
    [['service:write:db', 'service:read:*'], true],
    [['service:write:db', 'service:read:DB'], true],
    [['service:write:db', 'service:deny:DB'], false],
    [['service:write:db', 'service:deny:D*'], false],
    [['service:write:d*'], false],
    [['service:write:DB'], false],
    [['service:read:db', 'service:write:d*'], false],
  ] as const) {
    const caller = callerAllowed('node:write:mine', ...rules)
    t.strictSame(allowed(caller, catalog, { service: 'db' }), [isAllowed, isAllowed], rules.join())
  }
})
