import assert from 'node:assert/strict'
import t from 'tap'
import type { HostChanges } from '../../../src/deploy/stages/batches.js'
import { stageConflicts } from '../../../src/deploy/stages/conflicts.js'
import { deploymentStages } from '../../../src/deploy/stages/stages.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'
import { noRisks } from '../plan/support.js'

/** By host: `+web` gains a service, `-web` loses it, `~web` edits something, and `data` changes declared data. */
type Fleet = Readonly<Record<string, string>>

const hostsOf = (fleet: Fleet): readonly HostChanges[] =>
  Object.entries(fleet).map(([host, text]) => {
    const words = text.split(' ')
    const marked = (mark: string) => words.filter(word => word.startsWith(mark)).map(word => word.slice(1))
    const gains = marked('+')
    const losses = marked('-')
    const edits = [...gains, ...marked('~')]
    return { host, edits, removals: losses, gains, losses, changesData: words.includes('data'), risks: noRisks }
  })

const cases: readonly (readonly [title: string, fleet: Fleet, stages: string, warnings?: readonly string[]])[] = [
  ['no hosts have no stages', {}, ''],
  ['without a change, all hosts share a stage', { b: '', a: '' }, 'a b'],
  ['a change reaches one host first', { a: '', b: '~web', c: '~web', d: '~web' }, 'b | a c d'],
  ['the canaries of different changes share a stage', { a: '~x', b: '~y', c: '~x ~y', d: '~z' }, 'a b d | c'],
  ['a canary waits for the canaries of its other changes', { a: '~x', b: '~x ~y', c: '~y', d: '~x' }, 'a | b | c d'],
  ['all hosts gain a service before any loses it', { a: '-db', b: '-db', c: '+db', d: '+db' }, 'c | d | a b'],
  [
    'a host that loses a service waits for the latest stage that gains it',
    { a: '+db ~x', b: '~x ~y', c: '+db ~y', d: '+db', e: '-db ~z', f: '~z' },
    'a | b d | c | e | f',
  ],
  ['a removal does not test an edit', { a: '-web', b: '~web', c: '~web' }, 'a | b | c'],
  ['declared data alone precedes the unchanged hosts', { a: '', s: 'data', t: 'data' }, 's t | a'],
  ['declared data follows the canaries', { a: 'data ~x', b: 'data ~x', c: '~x', d: '~x' }, 'c | a b d'],
  [
    'declared data precedes a host that loses its service',
    { a: '-db', b: '~x', s: 'data +db', t: 'data' },
    'b | s t | a',
  ],
  [
    'a swap gets a warning, and delays no other rule',
    { a: '-z', b: '+x -y', c: '+y -x +z' },
    'b | c | a',
    ['service y may be removed from b before it is added to c'],
  ],
  [
    'a swap between groups leaves each service an instance',
    { a: '+x -y', b: '+x -y', c: '+y -x', d: '+y -x' },
    'a | c | b | d',
    [
      'service y may be removed from a, b before it is added to c, d',
      'service x may be removed from c before it is added to b',
    ],
  ],
  [
    'a change only on hosts with declared data gets a warning',
    { s: 'data ~x ~y', t: 'data ~x ~y', u: 'data' },
    's t u',
    [
      's, t share a stage because their declared data changes, so no single host is the first to get the change of x, y',
    ],
  ],
]

for (const [title, fleet, expected, warnings = []] of cases)
  t.test(title, async t => {
    const hosts = hostsOf(fleet)
    const stages = deploymentStages(hosts)
    t.equal(stages.map(stage => stage.join(' ')).join(' | '), expected)
    t.strictSame(
      stageConflicts(hosts, stages).map(({ message }) => message),
      warnings,
    )
  })

const mark = (name: string) => fc.constantFrom('', '', '', `~${name}`, `+${name}`, `-${name}`)
const fleets = fc
  .array(fc.tuple(mark('x'), mark('y'), mark('z'), fc.constantFrom('', '', '', 'data')), { maxLength: 8 })
  .map(all => hostsOf(Object.fromEntries(all.map((words, i) => [`h${i}`, words.join(' ')]))))

/** Whether some order lets all gains precede the losses, with the declared data in one stage. */
function hasOrder(hosts: readonly HostChanges[]): boolean {
  const isFree = (host: HostChanges) => !hosts.some(other => other.gains.some(name => host.losses.includes(name)))
  const isDataFree = hosts.filter(host => host.changesData).every(isFree)
  const rest = hosts.filter(host => !(host.changesData ? isDataFree : isFree(host)))
  return rest.length === 0 || (rest.length < hosts.length && hasOrder(rest))
}

t.test('random fleets get stages that follow every rule, or a warning if none can', async t => {
  const property = fc.property(fleets, hosts => {
    const stages = deploymentStages(hosts)
    const stageOf = ({ host }: HostChanges) => stages.findIndex(stage => stage.includes(host))
    const warnings = stageConflicts(hosts, stages).map(({ message }) => message)
    assert.deepEqual(
      stages.flat().sort(),
      hosts.map(({ host }) => host),
    )
    assert.deepEqual(deploymentStages(hosts.toReversed()), stages)
    assert.ok(new Set(hosts.filter(host => host.changesData).map(stageOf)).size <= 1)
    for (const host of hosts)
      if (!host.changesData && host.edits.length + host.removals.length === 0)
        assert.equal(stageOf(host), stages.length - 1)
    for (const name of ['x', 'y', 'z']) {
      const editors = hosts.filter(host => host.edits.includes(name))
      const losers = hosts.filter(host => host.losses.includes(name))
      const crowded = [editors, [...editors, ...losers]]
        .map(all => all.filter(host => stageOf(host) === Math.min(...all.map(stageOf))))
        .filter(first => first.length > 1)
      assert.ok(crowded.flat().every(host => host.changesData))
      assert.equal(
        warnings.some(text => new RegExp(`change of.* ${name}`).test(text)),
        crowded.length > 0,
      )
      const isLate = hosts.some(
        host => host.gains.includes(name) && losers.some(loser => stageOf(loser) <= stageOf(host)),
      )
      assert.equal(
        warnings.some(text => text.startsWith(`service ${name} `)),
        isLate,
      )
      assert.ok(!isLate || !hasOrder(hosts))
    }
  })
  t.doesNotThrow(() => {
    fc.assert(property, { numRuns: propertyRuns(8000) })
  })
})
