/** A number of seconds, or a string as in the config files, such as `'500ms'` or `'1m30s'`. */
export type Duration = number | string

const unitNs: Readonly<Record<string, number>> = { ns: 1, us: 1e3, ms: 1e6, s: 1e9, m: 6e10, h: 3.6e12 }
const part = /(\d+(?:\.\d*)?|\.\d+)(ns|us|ms|s|m|h)/gy

/**
 * Converts a duration to seconds. A string without a unit, as from an environment variable, is in seconds too.
 * @throws TypeError if the value is not a duration
 */
export function toSeconds(option: string, value: unknown): number {
  if (typeof value === 'number') return value
  const text = String(value)
    .replace(/^\+/, '')
    .replace(/[µμ]/g, 'u')
    .replace(/[\d.]$/, '$&s')
  if (text === '' || text.replace(part, '') !== '')
    throw new TypeError(`"${option}" must be a number of seconds, or a duration such as "1m30s"`)
  return (
    [...text.matchAll(part)].reduce((ns, [, count, unit = '']) => ns + Number(count) * (unitNs[unit] ?? 0), 0) / 1e9
  )
}

/** Reports the first duration that was probably meant as milliseconds. */
export function millisecondsProblem(durations: Readonly<Record<string, unknown>>): string | undefined {
  const [option] = Object.entries(durations).find(([, value]) => /^\d+000$/.test(String(value))) ?? []
  return option && `"${option}" is in seconds, but looks like milliseconds; write a unit, as in "15s" or "5h"`
}
