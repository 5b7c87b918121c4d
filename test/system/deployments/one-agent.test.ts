import t, { type Test } from 'tap'
import type { ConfigLoad } from '../../../src/config/index.js'
import { watchedConf } from '../../config/timed-conf.js'
import { propertyRuns } from '../../support/property-runs.js'
import { seeded } from '../../support/seeded.js'
import { editedOutFirst, filesOf, RandomFiles, violations, ways, type Entry } from './random-deployment.js'

function versionsIn({ declared }: ConfigLoad): ReadonlyMap<string, number> {
  const version = (definition: unknown): number =>
    Number(/(?:"port":|"value":"|"service":"v|192\.0\.2\.)(\d+)/.exec(JSON.stringify(definition))?.[1])
  const entries = [...declared.services.values(), ...declared.objects.values()]
  return new Map(entries.map(({ definition }) => [definition.name, version(definition)]))
}

/** Deploys five changes in a row, and returns the violations. */
function deploy(t: Test, seed: number): readonly string[] {
  const files = new RandomFiles(seeded(seed))
  const found = new Set<string>()
  let before: readonly Entry[] = files.added(10)
  let after = before
  let mayBeMissing = new Set<string>()
  const check = (load: ConfigLoad): void => {
    for (const one of violations(versionsIn(load), before, after, mayBeMissing)) found.add(one)
  }
  const conf = watchedConf(t, filesOf(before), check)
  const run = (from: ReturnType<typeof filesOf>, to: ReturnType<typeof filesOf>): void => {
    const steps = files.steps(files.pick(ways), from, to)
    mayBeMissing = editedOutFirst(before, after, steps)
    for (const step of steps) {
      conf.change(step)
      conf.wait(files.pause(2999))
    }
    mayBeMissing = new Set()
    if (files.random() < 0.3) conf.reload()
    check(conf.wait(60_000))
    if (files.random() < 0.3) conf.restart()
  }
  for (let change = 0; change < 5; change++, before = after) {
    after = files.changed(before)
    const first = files.random() < 0.5 ? files.withTypo(filesOf(after)) : filesOf(after)
    run(filesOf(before), first)
    run(first, filesOf(after))
    for (const one of violations(versionsIn(conf.wait(0)), after, after)) found.add(`in the end, ${one}`)
  }
  return [...found]
}

t.test('a deployment loses nothing that both versions declare, and adds nothing that neither does', t => {
  for (let seed = 1; seed <= propertyRuns(48); seed++) t.strictSame(deploy(t, seed), [], `seed ${seed}`)
  t.end()
})
