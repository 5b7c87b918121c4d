import type { Test } from 'tap'
import { search, type Outcome } from './search.js'
import { modelAfter, planSteps, setup, shorten } from './steps.js'

/** Reads steps that are separated by semicolons or line breaks. Throws if one of them is not possible. */
export function parseSteps(text: string): string[] {
  const lines = text.split(/[;\n]/).flatMap(line => line.trim() || [])
  const possible = planSteps(lines, modelAfter(setup))
  const at = lines.findIndex((line, index) => possible[index]?.line !== line)
  if (at < 0) return lines
  throw new Error(
    `step ${at + 1}, "${lines[at]}", has wrong arguments or needs an earlier step; these steps can run: ${possible.map(({ line }) => line).join('; ')}`,
  )
}

/** A violation without its names and numbers, which change when steps are left out. */
const kindsOf = ({ violations }: Outcome): string[] =>
  violations.map(({ text }) => text.replaceAll(/\S*\d\S*/g, '').slice(0, 40))

async function shortened(t: Test, failure: Outcome): Promise<Outcome> {
  const [kind = ''] = kindsOf(failure)
  let shortest = failure
  await shorten(failure.lines, async lines => {
    const outcome = await search(lines)
    if (!kindsOf(outcome).includes(kind)) return false
    t.comment(`still fails with: ${lines.join('; ')}`)
    shortest = outcome
    return true
  })
  return shortest
}

/** Runs steps as a test. A failure prints the commands, where the logs are, and how to repeat and shorten it. */
export async function checkSteps(t: Test, lines: readonly string[], ms?: number): Promise<void> {
  let outcome = await search(lines, ms)
  t.comment(`${outcome.lines.length} of ${lines.length} steps have run`)
  if (outcome.violations.length > 0 && process.env.OPERATIONS_SHORTEN === '1') outcome = await shortened(t, outcome)
  if (outcome.violations.length > 0) {
    t.comment(outcome.commands.join('\n'))
    t.comment(`The logs, and the commands with their output, are in ${outcome.logs}.`)
    t.comment('Repeat the steps with this command. Add OPERATIONS_SHORTEN=1 to find those that matter.')
    t.comment(`OPERATIONS='${outcome.lines.join('; ')}' npm test -- test/operations/search.test.ts`)
  }
  t.strictSame(
    outcome.violations.map(({ line, text }) => `after "${line}": ${text}`),
    [],
    'no rule is violated',
  )
}
