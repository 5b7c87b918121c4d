import assert from 'node:assert/strict'
import t from 'tap'
import type { HostChanges } from '../../../src/deploy/stages/batches.js'
import { withOneHostAtRisk } from '../../../src/deploy/stages/one-host-at-risk.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'

/**
 * By host: `web` is a service, `web=1` one that is edited, and `-web` one that is removed. `~x` concerns all services,
 * `!web` is proven already, and `data` changes declared data.
 */
type Fleet = Readonly<Record<string, string>>

const hostsOf = (fleet: Fleet): readonly HostChanges[] =>
  Object.entries(fleet).map(([host, text]) => {
    const words = text.split(' ').filter(word => word !== '' && word !== 'data')
    const marked = (mark: string) => words.filter(word => word.startsWith(mark)).map(word => word.slice(1))
    const services = words.filter(word => /^\w/.test(word)).map(word => word.split('=') as [string, string?])
    const specific = new Map(marked('-').map(name => [name, 'remove']))
    for (const [name, edit] of services) if (edit !== undefined) specific.set(name, edit)
    const risks = { services: new Set(services.map(([name]) => name)), general: marked('~'), specific }
    const names = { edits: [], removals: [], gains: [], losses: [] }
    return { host, ...names, changesData: text.includes('data'), risks, proven: new Set(marked('!')) }
  })

const stagesOf = (fleet: Fleet) => withOneHostAtRisk([Object.keys(fleet)], hostsOf(fleet))

const cases: readonly (readonly [string, Fleet, string])[] = [
  ['a stage without changes stays', { a: 'web', b: 'web' }, 'a b'],
  ['a file is proven for each service', { a: '~x', b: '~x lb', c: '~x lb', d: '~x db', e: '~x db' }, 'b d | a c e'],
  ['an unchanged host of the service waits too', { a: 'web', b: 'web=1' }, 'b | a'],
  ['different edits each need a proof', { a: 'web=1', b: 'web=2', c: 'web=2', d: 'web=1' }, 'a | b | c d'],
  ['an edit concerns only its service', { a: 'web=1 ssh', b: 'db=1 ssh' }, 'a b'],
  ['a removal proves no file', { a: '~x -web', b: '~x web', c: '~x web' }, 'a | b | c'],
  ['a removal proves a removal', { a: '-web', b: '-web', c: '-web' }, 'a | b c'],
  ['an earlier run may have proven it', { a: '~x web !web', b: '~x web !web' }, 'a b'],
  ['servers with changed data count as one', { a: '~x web', s: '~x web data', t: '~x web data' }, 'a | s t'],
]

for (const [title, fleet, expected] of cases)
  t.test(title, async t => {
    t.equal(
      stagesOf(fleet)
        .map(stage => stage.join(' '))
        .join(' | '),
      expected,
    )
  })

t.test('while a change is unproven for a service, a stage holds at most one host of that service', async t => {
  const service = (name: string) => fc.constantFrom('', name, `${name}=1`, `${name}=2`)
  const host = fc.tuple(service('web'), service('db'), fc.subarray(['~x', '~y'])).map(words => words.flat().join(' '))
  fc.assert(
    fc.property(fc.array(host, { maxLength: 8 }), texts => {
      const fleet = Object.fromEntries(texts.map((text, i) => [`h${i}`, text]))
      const pairsOf = (name: string, wanted: string): readonly string[] => {
        const words = fleet[name]?.split(' ') ?? []
        const runs = words.some(word => word.startsWith(wanted))
        return runs ? words.filter(word => word.startsWith('~') || word.startsWith(`${wanted}=`)) : []
      }
      const stages = stagesOf(fleet)
      assert.deepEqual(stages.flat().sort(), Object.keys(fleet))
      for (const wanted of ['web', 'db'])
        for (const [at, stage] of stages.entries()) {
          const proven = stages
            .slice(0, at)
            .flat()
            .flatMap(name => pairsOf(name, wanted))
          const isUnproven = stages
            .slice(at)
            .flat()
            .some(name => pairsOf(name, wanted).some(one => !proven.includes(one)))
          assert.ok(!isUnproven || stage.filter(name => fleet[name]?.includes(wanted)).length <= 1)
        }
    }),
    { numRuns: propertyRuns(500) },
  )
  t.pass()
})
