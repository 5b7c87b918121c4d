import path from 'node:path'
import type { Test } from 'tap'
import { twoEtcdVersions } from '../../support/other-etcd.js'
import type { Product } from './deployment.js'
import { Drill } from './drill.js'
import type { Fault } from './fault.js'
import { selectedFaults } from './faults.js'
import { costsOf, violationsOf } from './rules.js'
import { addedChanges, changeViolations, readChanges } from './change-rules.js'

interface Options {
  readonly product?: Product
  /** Milliseconds added to every time limit. */
  readonly slack?: number
  readonly seconds?: number
}

const defaultSlack = 2000

/** Asserts that no round violates a rule. */
export const checkRounds = (t: Test, rounds: readonly (readonly Fault[])[], options: Options = {}): Promise<void> =>
  Drill.with(options.product ?? {}, async drill => {
    for (const faults of rounds) {
      const logged = drill.deployment.cluster.agents.map(({ output }) => output.length)
      const { deployment } = drill
      const before = deployment.hasDeclarations ? await readChanges(deployment) : undefined
      const round = await drill.run(faults, options.seconds)
      const name = faults.map(fault => fault.name).join(', and ')
      const logs = drill.deployment.cluster.agents.map(
        (agent, at) => `${agent.name}:\n${agent.output.slice(logged[at])}`,
      )
      t.comment(
        `${name}: ${JSON.stringify(costsOf(round), (_key, value: unknown) => (typeof value === 'number' ? Math.round(value) : value))}`,
      )
      if (!t.strictSame(violationsOf(round, options.slack ?? defaultSlack), [], name)) t.comment(logs.join('\n'))
      if (before === undefined) continue
      const after = await readChanges(deployment)
      const shown = addedChanges(before, after).filter(({ Node }) => Node !== 'clock')
      for (const { Subject, Action, Message } of shown) t.comment(`${Subject} ${Action}: ${Message}`)
      t.strictSame(changeViolations(round, before, after), [], `${name}: the change log`)
    }
  })

/** Runs each fault alone on the older or the newer etcd. `DRILL_FAULTS=REGEX` selects faults by name. */
export async function checkTable(t: Test, etcd: 'older' | 'newer'): Promise<void> {
  const { PATH: searchPath = '' } = process.env
  const found = (await twoEtcdVersions())?.[etcd === 'older' ? 0 : 1]
  if (found === undefined) throw new Error('there is no second version of etcd: set OTHER_ETCD')
  t.comment(`etcd ${found.version}`)
  if (path.isAbsolute(found.program)) process.env.PATH = `${path.dirname(found.program)}:${searchPath}`
  t.teardown(() => {
    process.env.PATH = searchPath
  })
  await checkRounds(
    t,
    selectedFaults().map(fault => [fault]),
  )
}
