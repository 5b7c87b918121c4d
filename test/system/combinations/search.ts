import path from 'node:path'
import type { Test } from 'tap'
import { removeDirectory, temporaryDirectory } from '../../support/temporary-directory.js'
import { Chance } from './chance.js'
import { details, headline } from './report.js'
import { runRound, type Round } from './round.js'

const { COMBINATIONS_ROUND, COMBINATIONS_CONTINUE } = process.env

/** Runs rounds until they have made `stepCount` steps, and fails once for each rule that they have violated. */
export async function search(t: Test, seed: number, stepCount: number): Promise<void> {
  const directory = path.join(temporaryDirectory(t), 'round')
  const roundSeeds = new Chance(seed)
  const failuresByRule = new Map<string, Round[]>()
  const startedAt = performance.now()
  let done = 0
  while (done < stepCount) {
    const round = await runRound(Number(COMBINATIONS_ROUND ?? roundSeeds.below(2 ** 31)), directory)
    removeDirectory(directory)
    done += round.steps.length
    if (round.violation !== undefined) {
      const { rule } = round.violation
      failuresByRule.set(rule, [...(failuresByRule.get(rule) ?? []), round])
      if (COMBINATIONS_CONTINUE === undefined || round.steps.length === 0) break
    }
    if (COMBINATIONS_ROUND !== undefined) break
  }

  const seconds = Math.round((performance.now() - startedAt) / 1000)
  const summary = `TEST_SEED=${seed}: ${done} steps in ${seconds} s`
  t.comment(summary)
  for (const [rule, rounds] of failuresByRule) {
    rounds.sort((a, b) => a.steps.length - b.steps.length)
    const [shortest] = rounds
    t.fail(`the rule "${rule}" is violated in ${rounds.length} of the rounds (${summary})`, {
      rounds: rounds.map(headline).join('\n'),
      shortest: shortest && details(shortest),
    })
  }
  t.pass(summary)
}
