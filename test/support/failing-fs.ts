import fs from 'node:fs'
import type { Test } from 'tap'

/** Makes a function of `fs` fail for one path until the test ends. A file mode would not stop root. */
export function failOn(t: Test, method: 'readdirSync' | 'lstatSync' | 'openSync', file: string, code = 'EACCES'): void {
  const original = fs[method] as (...args: readonly unknown[]) => unknown
  t.capture(fs, method, (...args: readonly unknown[]) => {
    if (args[0] === file) throw Object.assign(new Error(`${code}: failed`), { code })
    return original(...args)
  })
}
