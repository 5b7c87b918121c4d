import { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { parseDuration } from '../../lib/time/duration.js'
import { isOfWholeNode, type ChangeEntry } from '../../model/changes.js'
import type { RequestQuery } from './query.js'

const defaultLimit = 100
const maxChangesPerResponse = 10_000

/** Times are Unix milliseconds. */
export interface ChangeSelection {
  readonly since: number
  readonly until: number
  readonly limit: number
  readonly matches: (entry: ChangeEntry) => boolean
}

/** @throws MusterError HTTP_PARAMETER */
export function readChangeSelection(query: RequestQuery, now: number): ChangeSelection {
  const text = query.first('limit')
  const limit = text === '' ? defaultLimit : Number(text)
  if (!Number.isInteger(limit) || limit < 1 || limit > maxChangesPerResponse)
    throw invalid('limit', text, `a number from 1 to ${maxChangesPerResponse}`)
  const [service, node, accessor] = [query.first('service'), query.first('node'), query.first('accessor').toLowerCase()]
  const prefix = query.has('key') ? query.first('key') : undefined
  const matchesObject = (entry: ChangeEntry): boolean =>
    (service === '' || concernsService(entry, service))
    && (node === '' || sameName(entry.Node ?? '', node))
    && (prefix === undefined || (entry.Kind === 'key' && entry.Name?.startsWith(prefix) === true))
  const matchesToken = ({ Kind, ID, Actor }: ChangeEntry): boolean =>
    accessor === ''
    || [Actor?.AccessorID, Kind === 'token' ? ID : ''].some(id => id?.toLowerCase().startsWith(accessor))
  return {
    since: readTime('since', query.first('since'), now) ?? 0,
    until: readTime('until', query.first('until'), now) ?? Infinity,
    limit,
    // A gap may hide any change, and a restore may make any.
    matches: entry =>
      entry.Kind === 'gap' || ((entry.Kind === 'snapshot' || matchesObject(entry)) && matchesToken(entry)),
  }
}

const concernsService = (entry: ChangeEntry, service: string): boolean =>
  isOfWholeNode(entry)
    ? (entry.Services?.some(name => sameName(name, service)) ?? true)
    : sameName(entry.Service ?? '', service)

function readTime(name: string, text: string, now: number): number | undefined {
  if (text === '') return undefined
  const age = parseDuration(text)
  if (age !== undefined && age >= 0) return now - age
  const time = /^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN
  if (Number.isNaN(time)) throw invalid(name, text, 'a duration such as 2h, or a time such as 2026-01-31T03:12:00Z')
  return time
}

const invalid = (name: string, found: string, expected: string): MusterError =>
  new MusterError('HTTP_PARAMETER', `Invalid value for ${name}: ${JSON.stringify(found)}`, {
    status: 400,
    hint: `it must be ${expected}`,
  })
