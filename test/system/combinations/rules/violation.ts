/** The README of the tests describes each rule. */
export type Rule =
  | 'declared'
  | 'status'
  | 'catalog'
  | 'dns'
  | 'problems'
  | 'lookups'
  | 'reports'
  | 'privacy'
  | 'drain'
  | 'undrain'
  | 'rejected-file'
  | 'requests'

export class Violation extends Error {
  readonly rule: Rule

  constructor(rule: Rule, message: string) {
    super(message)
    this.rule = rule
  }
}

/** Compares two lists in any order. */
export function requireSame(rule: Rule, subject: string, found: readonly string[], expected: readonly string[]): void {
  const missing = expected.filter(line => !found.includes(line))
  const surplus = found.filter(line => !expected.includes(line))
  if (missing.length > 0 || surplus.length > 0)
    throw new Violation(rule, `${subject}: expected [${missing.join(', ')}], found [${surplus.join(', ')}]`)
}
