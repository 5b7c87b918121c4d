import fs from 'node:fs'
import type { Test } from 'tap'
import { search, type Outcome } from './search.js'
import { modelAfter, operationNamed, planSteps, setup, shorten, wordsOf } from './steps.js'

/** Reads steps that are separated by semicolons or line breaks. Throws if one of them is not possible. */
export function parseSteps(text: string): string[] {
  const lines = text.split(/[;\n]/).flatMap(line => line.trim() || [])
  if (lines.length === 0) throw new Error('there are no steps; separate them with semicolons')
  const possible = planSteps(lines, modelAfter(setup))
  const at = lines.findIndex((line, index) => possible[index]?.line !== line)
  if (at < 0) return lines
  const [name] = wordsOf(lines[at] ?? '')
  const choices = operationNamed(name).choices(possible[at - 1]?.after ?? modelAfter(setup))
  const values = choices[0]?.map((_, position) => [...new Set(choices.map(choice => choice[position]))].join('|'))
  const advice = values === undefined ? 'an earlier step is missing' : `use: ${[name, ...values].join(' ')}`
  throw new Error(`step ${at + 1}, "${lines[at]}", is not possible at that point; ${advice}`)
}

/** A violation without its names and numbers, which change when steps are left out. */
const kindsOf = ({ violations }: Outcome): string[] =>
  violations.map(({ text }) => text.replaceAll(/\S*\d\S*/g, '').slice(0, 40))

async function shortened(failure: Outcome): Promise<Outcome> {
  const [kind = ''] = kindsOf(failure)
  let shortest = failure
  await shorten(failure.lines, async lines => {
    const outcome = await search(lines)
    const stillFails = kindsOf(outcome).includes(kind)
    const { logs } = stillFails ? shortest : outcome
    if (logs !== undefined) fs.rmSync(logs, { recursive: true })
    if (stillFails) shortest = outcome
    return stillFails
  })
  return shortest
}

/**
 * Runs steps as a test, and resolves with those that have run. A failure prints the commands, where the logs are, and
 * how to repeat and shorten it.
 */
export async function checkSteps(t: Test, lines: readonly string[]): Promise<readonly string[]> {
  let outcome = await search(lines)
  const started = outcome.lines
  // The runner shows comments only for a test that fails.
  process.stderr.write(`${started.length} of ${lines.length} steps have run: ${t.name}\n`)
  const { OPERATIONS_SHORTEN, MUSTER_PROGRAM } = process.env
  if (outcome.violations.length > 0 && OPERATIONS_SHORTEN) outcome = await shortened(outcome)
  if (outcome.violations.length > 0) {
    t.comment(outcome.commands.join('\n'))
    t.comment(`The logs, and the commands with their output, are in ${outcome.logs}. To repeat the steps:`)
    const build = MUSTER_PROGRAM === undefined ? '' : `MUSTER_PROGRAM='${MUSTER_PROGRAM}' `
    t.comment(
      `${build}OPERATIONS='${outcome.lines.join('; ') || 'clean-up'}' npm test -- test/system/operations/search.test.ts`,
    )
    if (!OPERATIONS_SHORTEN) t.comment('Add OPERATIONS_SHORTEN=1 to find the steps that matter.')
  }
  t.strictSame(
    outcome.violations.map(({ line, text }) => `after "${line}": ${text}`),
    [],
    'no rule is violated',
  )
  return started
}
