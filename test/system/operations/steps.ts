// A step is a line such as `edit-service m4 web DB`. With a final `&`, the next step starts before it has settled.
import { seeded } from '../../support/seeded.js'
import { emptyModel, members, type Model } from './model.js'
import type { Operation } from './operation.js'
import { operations } from './operations/index.js'

export interface Step {
  readonly line: string
  readonly operation: Operation
  readonly args: readonly string[]
  readonly before: Model
  readonly after: Model
}

export const setup = [
  'init m1',
  'add-server m2 server2 files-last',
  'add-server m3 server3 files-last',
  'enroll m4 web-1 ephemeral',
  'enroll m5 db-1 limited',
  'snapshot',
]

export function operationNamed(name: string | undefined): Operation {
  const operation = operations.find(one => one.name === name)
  if (operation !== undefined) return operation
  throw new Error(`there is no operation "${name}"; use one of ${operations.map(one => one.name).join(', ')}`)
}

export const wordsOf = (line: string): string[] => line.match(/[^\s&]+/g) ?? []

/** Applies lines to a model. It omits a line that is not possible there, as happens when an earlier one is left out. */
export function planSteps(lines: readonly string[], start = emptyModel()): Step[] {
  const steps: Step[] = []
  for (const line of lines) {
    const [name, ...args] = wordsOf(line)
    const operation = operationNamed(name)
    const before = steps.at(-1)?.after ?? start
    if (!operation.choices(before).some(choice => choice.join() === args.join())) continue
    const after = structuredClone(before)
    after.serial++
    after.interrupted.clear()
    after.restarted.clear()
    operation.apply?.(after, ...args)
    steps.push({ line, operation, args, before, after })
  }
  return steps
}

export const modelAfter = (lines: readonly string[], start = emptyModel()): Model =>
  planSteps(lines, start).at(-1)?.after ?? start

/** The operations that can be drawn, and are in none of these steps. */
export const missingOperations = (lines: readonly string[]): string[] =>
  operations
    .filter(({ name, weight }) => weight > 0 && !lines.some(line => wordsOf(line)[0] === name))
    .map(({ name }) => name)

/** Draws the steps that follow the setup. A longer sequence of the same seed starts with the shorter one. */
export function drawSteps(seed: number, count: number): string[] {
  const random = seeded(seed)
  const pick = <T>(list: readonly T[]): T | undefined => list[Math.floor(random() * list.length)]
  // Each seed favors some operations, so that rare ones also meet each other.
  const weighted = operations.flatMap(one => Array<Operation>(one.weight * (random() < 0.25 ? 3 : 1)).fill(one))
  const lines: string[] = []
  let model = modelAfter(setup)
  let host = ''
  while (lines.length < count) {
    const operation = pick(weighted)
    const choices = operation?.choices(model) ?? []
    // Operations meet more often if they stay on one machine.
    const args = (random() < 0.6 ? pick(choices.filter(([first]) => first === host)) : undefined) ?? pick(choices)
    if (operation === undefined || args === undefined) continue
    const line = [operation.name, ...args, ...(random() < 0.3 ? ['&'] : [])].join(' ')
    lines.push(line)
    model = modelAfter([line], model)
    host = args.find(word => model.machines.has(word)) ?? host
  }
  return lines
}

/** The steps that lead back to the first state: as many servers and client agents, and no other services or keys. */
export function cleanupSteps(model: Model): string[] {
  const first = modelAfter(setup)
  const surplus = (role: string): number => members(model, role).length - members(first, role).length
  const linesOf = (name: string): string[] =>
    operationNamed(name)
      .choices(model)
      .map(args => [name, ...args].join(' '))
  const unwanted = members(model).filter(({ status, role }) => status === 'off' || surplus(role) > 0)
  const [next] = [
    ...['stop-lock', 'remove-datacenter', 'discard', 'upgrade'].flatMap(linesOf),
    ...unwanted.map(({ host }) => `remove ${host}`).filter(line => linesOf('remove').includes(line)),
    ...(surplus('server') < 0 ? linesOf('add-server') : []),
    ...(surplus('client') < 0 ? linesOf('enroll') : []),
  ]
  return next === undefined ? ['clean-up'] : [next, ...cleanupSteps(modelAfter([next], model))]
}

/** Leaves out ever smaller parts of a sequence, for as long as it still fails. */
export async function shorten(
  lines: readonly string[],
  fails: (lines: readonly string[]) => Promise<boolean>,
): Promise<readonly string[]> {
  let shortest = lines
  for (let size = Math.ceil(lines.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < shortest.length;) {
      const candidate = planSteps(shortest.toSpliced(at, size), modelAfter(setup)).map(({ line }) => line)
      if (await fails(candidate)) shortest = candidate
      else at += size
    }
  }
  return shortest
}
