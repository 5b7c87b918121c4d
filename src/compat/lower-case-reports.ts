/*
 * Release 4b75d01 wrote the JSON of validate, plan, reload and /v1/agent/config with lower-case field names. Reports
 * carry those fields first: a decoder that ignores case, such as Go's, then ends up with the current values.
 */
import { isObject, type Fields } from '../lib/data/plain-data.js'
import { MusterError } from '../lib/errors.js'

/** The fields that 4b75d01 had, by their current names. */
const fieldNames = [
  ...['Outcome', 'Changes', 'Settings', 'NeedsRestart', 'Diagnostics', 'Number', 'Cause', 'At', 'Took'],
  ...['Op', 'Kind', 'ID', 'Origin', 'Key', 'Running', 'Written'],
  ...['Severity', 'Code', 'File', 'Line', 'Column', 'Message', 'Hint', 'Other', 'Text'],
  ...['Paths', 'Files', 'LastReload', 'Path', 'State', 'Services', 'Checks', 'Hash'],
  ...['Valid', 'Errors', 'Warnings', 'Summary'],
]

const legacyName = (name: string): string => (name === 'ID' ? 'id' : name.charAt(0).toLowerCase() + name.slice(1))
const toLegacy = new Map(fieldNames.map(name => [name, legacyName(name)]))
const toCurrent = new Map(fieldNames.map(name => [legacyName(name), name]))

/** Fields that hold a setting's value, whose keys belong to the user. */
const opaque = /^(running|written)$/i

/** A deep copy with the fields in `names` renamed and all others left out. */
function renamed(fields: object, names: ReadonlyMap<string, string>): Fields {
  const convert = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(convert)
    return isObject(value) ? renamed(value, names) : value
  }
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]: [string, unknown]) => {
      const newName = names.get(name)
      return newName === undefined ? [] : [[newName, opaque.test(name) ? value : convert(value)]]
    }),
  )
}

/**
 * A report with both spellings of its fields.
 * @param overrides lower-case fields whose value had another shape in 4b75d01
 */
export const withLegacyFields = <Report extends object>(report: Report, overrides: Fields = {}): Report => ({
  ...renamed(report, toLegacy),
  ...overrides,
  ...report,
})

/**
 * A plan or reload report from an agent of any release, with both spellings.
 * @throws MusterError CLI_ANSWER for other JSON, such as the error of a proxy
 */
export function fromAnyRelease<Report extends object>(report: Report): Report {
  if ('Outcome' in report) return withLegacyFields(report)
  if (!('diagnostics' in report)) throw new MusterError('CLI_ANSWER', 'the response is not a plan or reload report')
  return { ...report, ...renamed(report, toCurrent) }
}
