import t from 'tap'
import type { Machine } from '../../../src/migration/export/machines.js'
import { copyOfConsulNode } from '../../../src/migration/export/node-copy.js'
import { planExport, type ConsulNode } from '../../../src/migration/export/plan.js'
import { livenessCheckId } from '../../../src/migration/export/mark.js'

type Checks = Readonly<Record<string, string>>

const nodeOf = (owner: string, checks: Checks): ConsulNode => ({
  entry: { Meta: owner === '' ? {} : { 'muster-cluster-id': owner } },
  content: copyOfConsulNode({ Checks: Object.entries(checks).map(([CheckID, Status]) => ({ CheckID, Status })) }),
})
const copy = (status = 'passing') => nodeOf('own', { [livenessCheckId]: status })

interface Situation {
  readonly machines?: Readonly<Record<string, Machine['state']>>
  readonly nodes?: Readonly<Record<string, ConsulNode>>
  /** Whether each gossip member of Consul runs. */
  readonly members?: Readonly<Record<string, boolean>>
  readonly isObsolete?: boolean
}

/** Returns the steps of the plan, such as `remove a`. */
function stepsOf({ machines = {}, nodes = {}, members = {}, isObsolete = true }: Situation): readonly string[] {
  const byName = <From, To>(all: Readonly<Record<string, From>>, convert: (name: string, one: From) => To) =>
    new Map(Object.entries(all).map(([name, one]) => [name, convert(name, one)]))
  const named = (Node: string, { content }: ConsulNode) => ({ ...content, node: { ...content.node, Node } })
  const plan = planExport({
    clusterId: 'own',
    machines: byName(machines, (name, state) => ({
      id: name,
      name,
      isServer: false,
      state,
      copy: named(name, copy()),
    })),
    nodes: byName(nodes, (name, node) => ({ ...node, content: named(name, node) })),
    members: byName(members, (name, isRunning) => ({ name, isRunning })),
    isObsolete: () => isObsolete,
  })
  return [
    ...plan.copies.map(({ wanted }) => `write ${wanted.node.Node}`),
    ...plan.prunes.map(name => `prune ${name}`),
    ...plan.conflicts.map(({ name, reason }) => `conflict ${name} ${reason}`),
    ...plan.returned.map(({ name }) => `return ${name}`),
    ...plan.reclaimed.map(({ content }) => `reclaim ${content.node.Node}`),
    ...plan.removals.map(({ content }) => `remove ${content.node.Node}`),
    ...plan.held.map(name => `hold ${name}`),
  ]
}

const ofAgent = (status: string) => nodeOf('', { serfHealth: status })

void t.test('the export overwrites or prunes no node that belongs to something else', async t => {
  const alive = { machines: { a: 'alive' } } as const
  const failed = { machines: { a: 'failed' } } as const
  const cases: readonly (readonly [Situation, ...string[]])[] = [
    [alive, 'write a'],
    [{ ...alive, nodes: { a: copy() } }, 'write a'],
    [{ ...alive, members: { a: true } }, 'conflict a agent'],
    [{ ...alive, nodes: { a: nodeOf('other', {}) } }, 'conflict a cluster'],
    [{ ...alive, nodes: { a: nodeOf('', {}) } }, 'conflict a registered'],
    [{ ...alive, nodes: { a: ofAgent('critical') }, members: { a: false } }, 'prune a', 'conflict a agent'],
    [{ ...failed, nodes: { a: ofAgent('passing') }, members: { a: false } }],
    [{ ...failed, nodes: { a: ofAgent('critical') }, members: { a: true } }],
    [{ ...failed, nodes: { a: ofAgent('passing') }, members: { a: true } }, 'return a'],
    [{ nodes: { a: nodeOf('', { [livenessCheckId]: 'critical' }) }, members: { a: true } }, 'reclaim a'],
    [{ nodes: { a: nodeOf('', { [livenessCheckId]: 'critical' }) } }],
    [{ nodes: { a: nodeOf('', { [livenessCheckId]: 'passing' }) } }, 'conflict a registered'],
    [{ ...failed, nodes: { a: nodeOf('', { [livenessCheckId]: 'passing' }) } }, 'conflict a registered'],
  ]
  for (const [at, [situation, ...steps]] of cases.entries()) t.strictSame(stepsOf(situation), steps, `case ${at}`)
})

void t.test('the export removes only its own copies, and holds them if the cluster may have lost data', async t => {
  const known = {
    machines: { x: 'alive', y: 'alive', z: 'alive' },
    nodes: { x: copy(), y: copy(), z: copy() },
  } as const
  const unknown = { a: copy(), b: copy() }
  const cases: readonly (readonly [Situation, ...string[]])[] = [
    [{ nodes: { a: copy() } }, 'remove a'],
    [{ nodes: { a: copy() }, isObsolete: false }, 'hold a'],
    [{ nodes: { a: copy('critical') }, isObsolete: false }, 'remove a'],
    [{ nodes: { a: copy() }, machines: { a: 'left' }, isObsolete: false }, 'remove a'],
    [{ nodes: { a: copy() }, members: { a: true } }],
    [{ nodes: { a: nodeOf('other', {}), b: nodeOf('', {}) } }],
    [{ nodes: unknown }, 'hold a', 'hold b'],
    [{ ...known, nodes: { ...known.nodes, ...unknown } }, 'write x', 'write y', 'write z', 'remove a', 'remove b'],
  ]
  for (const [at, [situation, ...steps]] of cases.entries()) t.strictSame(stepsOf(situation), steps, `case ${at}`)
})
