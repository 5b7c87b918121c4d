import type { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import { parseAge, parseInstant } from '../../lib/time/parse-time.js'
import { isOfWholeNode, type ChangeEntry } from '../../model/changes.js'
import { badParameter } from './bad-parameter.js'
import type { RequestQuery } from './query.js'

const defaultLimit = 100
const maxChangesPerResponse = 10_000
/** How long a server searches its log, in milliseconds. */
const maxSearchMs = 4000

/** Times are Unix milliseconds. */
export interface ChangeSelection {
  readonly since: number
  readonly until: number
  readonly limit: number
  readonly timeout: number
  /** Returns false for a line of JSON that cannot match. */
  readonly mayMatch: (line: string) => boolean
  readonly matches: (entry: ChangeEntry) => boolean
}

/**
 * @param nodesOf returns the nodes that have an instance of a service
 * @throws MusterError HTTP_PARAMETER
 */
export function readChangeSelection(
  query: RequestQuery,
  now: number,
  nodesOf: (service: string) => readonly string[] = () => [],
): ChangeSelection {
  const text = query.first('limit')
  const limit = text === '' ? defaultLimit : Number(text)
  if (!Number.isInteger(limit) || limit < 1 || limit > maxChangesPerResponse)
    throw invalid('limit', text, `a number from 1 to ${maxChangesPerResponse}`)
  const service = query.first('service')
  const node = query.first('node')
  const accessor = query.first('accessor').toLowerCase()
  const prefix = query.has('key') ? query.first('key') : undefined
  const withDeployments = query.flag('deployments', 'Invalid value for deployments: use true or false')
  const hosts = new Set(withDeployments ? nodesOf(service).map(name => name.toLowerCase()) : [])
  const isHostDeployment = ({ Action, Node = '' }: ChangeEntry): boolean =>
    Action === 'deployed' && hosts.has(Node.toLowerCase())
  const matchesObject = (entry: ChangeEntry): boolean =>
    (service === '' || concernsService(entry, service) || isHostDeployment(entry))
    && (node === '' || sameName(entry.Node ?? '', node))
    && (prefix === undefined || (entry.Kind === 'key' && entry.Name?.startsWith(prefix) === true))
  const matchesToken = ({ Kind, ID, Actor }: ChangeEntry): boolean =>
    accessor === ''
    || [Actor?.AccessorID, Kind === 'token' ? ID : ''].some(id => id?.toLowerCase().startsWith(accessor))
  const since = readTime('since', query.first('since'), now) ?? -Infinity
  const until = readTime('until', query.first('until'), now) ?? Infinity
  if (until < since) throw invalid('until', query.first('until'), 'later than since')
  const timeout = query.first('timeout') === '' ? maxSearchMs : (parseAge(query.first('timeout')) ?? 0)
  if (timeout === 0 || timeout > maxSearchMs)
    throw invalid('timeout', query.first('timeout'), `a duration of at most ${maxSearchMs / 1000}s`)
  const hasService = lineFilter(service)
  const hasOther = lineFilter(node || accessor || (prefix ?? ''))
  return {
    timeout,
    // The change of a node with too many services to list concerns every service.
    mayMatch: line =>
      (hasService(line) || !line.includes('"Service') || (withDeployments && line.includes('"deployed"')))
      && hasOther(line),
    since,
    until,
    limit,
    // A gap may hide any change, and a restore may make any.
    matches: entry =>
      entry.Kind === 'gap' || ((entry.Kind === 'snapshot' || matchesObject(entry)) && matchesToken(entry)),
  }
}

/** Returns a test for the lines that contain the start of a name in any case, or a gap or restore. */
function lineFilter(name: string): (line: string) => boolean {
  // These characters need no escape in JSON, and a dot in a pattern also matches itself.
  const [start] = /^[\w./-]{1,64}/.exec(name) ?? []
  const pattern = start === undefined ? undefined : new RegExp(`"(?:${start}|gap"|snapshot")`, 'i')
  return line => pattern?.test(line) ?? true
}

const concernsService = (entry: ChangeEntry, service: string): boolean =>
  isOfWholeNode(entry)
    ? (entry.Services?.some(name => sameName(name, service)) ?? true)
    : sameName(entry.Service ?? '', service)

function readTime(name: string, text: string, now: number): number | undefined {
  if (text === '') return undefined
  const age = parseAge(text)
  // In a query string, a plus sign that is not escaped becomes a space.
  const time = age === undefined ? parseInstant(text.replace(/(?<=:[\d.]+) (?=\d\d)/, '+')) : now - age
  if (time === undefined)
    throw invalid(name, text, 'an age such as 2h or 7d, a time such as 2026-01-31T03:12:00Z, or Unix time')
  return time
}

const invalid = (name: string, found: string, expected: string): MusterError =>
  badParameter(`Invalid value for ${name}: ${JSON.stringify(found)}`, `it must be ${expected}`)
