import { timingSafeEqual } from 'node:crypto'

/** Compares two secrets in constant time. Timing reveals only their lengths. */
export function sameSecret(one: string, other: string): boolean {
  const a = Buffer.from(one)
  const b = Buffer.from(other)
  return a.length === b.length && timingSafeEqual(a, b)
}
