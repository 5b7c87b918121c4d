import type { Problem } from '../../../../src/lib/problem.js'

const selected = new RegExp(process.env.MODEL_RULES ?? '')

class Violation extends Error {
  constructor(
    readonly rule: string,
    detail: string,
  ) {
    super(`${rule}: ${detail}`)
  }
}

/** Fails the run, unless `MODEL_RULES` selects only other messages. */
export function violated(rule: string, detail: string): void {
  if (selected.test(`${rule}: ${detail}`)) throw new Violation(rule, detail)
}

export function untrue({ code, subject, cause }: Problem): void {
  violated('untrue-problem', `${code} of ${subject}: ${cause}`)
}
