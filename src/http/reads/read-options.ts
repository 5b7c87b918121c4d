import { remainingWaitMs, waitedParameter } from '../../cluster/rpc/index.js'
import { maxUint64 } from '../../lib/data/big-numbers.js'
import { parseDuration } from '../../lib/time/duration.js'
import type { Settings } from '../../config/index.js'
import type { RequestQuery } from '../request/query.js'
import type { ApiRequest } from '../route.js'
import { badParameter } from '../request/bad-parameter.js'

/** The consistency, blocking and caching options of a read. */
export interface HttpReadOptions {
  readonly consistency: 'leader' | 'consistent' | 'stale'
  /** The index to block on; 0 returns immediately. */
  readonly index: number
  /** Maximum wait in milliseconds, before jitter. */
  readonly wait: number
  readonly cached: boolean
}

/**
 * The request path and the staleness of local state. `age` is milliseconds since the last leader contact, 0 while there
 * is a leader.
 */
export interface ReadContext {
  readonly path: string
  readonly age: number
}

type QuerySettings = Pick<Settings, 'defaultQueryTime' | 'maxQueryTime'> & {
  readonly cluster: Pick<Settings['cluster'], 'discoveryMaxStale'>
}

/**
 * Parses the consistency and blocking parameters.
 * @throws MusterError 400 for invalid values or conflicting modes
 */
export function readOptions(
  query: RequestQuery,
  cacheControl: string | undefined,
  settings: QuerySettings,
  view: ReadContext = { path: '', age: 0 },
): HttpReadOptions {
  const consistent = query.has('consistent')
  const cached = query.has('cached')
  const maxStale = maxStaleOf(query)
  if ((query.has('stale') || maxStale > 0) && consistent)
    throw badParameter('Cannot specify ?stale with ?consistent, conflicting semantics.')
  if (cached && consistent) throw badParameter('Cannot specify ?cached with ?consistent, conflicting semantics.')
  if (cached && cacheControl !== undefined) checkCacheControl(cacheControl)
  return {
    consistency: consistent ? 'consistent' : mayBeStale(query, maxStale, settings, view) ? 'stale' : 'leader',
    index: Number(readExactIndex(query.first('index'))),
    wait: remainingWaitMs(readWait(query.first('wait'), settings), waitedMsOf(query)),
    cached,
  }
}

/** {@link readOptions} for a read of this agent's own catalog. */
export const readOptionsOf = (
  { settings, lastContact }: { readonly settings: () => QuerySettings; readonly lastContact: () => number },
  { query, header, path }: ApiRequest,
): HttpReadOptions => readOptions(query, header('cache-control'), settings(), { path, age: lastContact() })

const waitedMsOf = (query: RequestQuery): number => Math.max(0, Number(query.first(waitedParameter)) || 0)

/**
 * Parses `max_stale` to milliseconds; 0 if absent.
 * @throws MusterError 400
 */
export function maxStaleOf(query: RequestQuery): number {
  const text = query.first('max_stale')
  const maxStale = text === '' ? 0 : parseDuration(text)
  if (maxStale === undefined) throw badParameter(`Invalid max_stale value "${text}"`)
  return maxStale
}

/**
 * Whether a stale read is allowed: by the request, within its `max_stale` (in ms) if that is positive, or otherwise by
 * `discovery_max_stale`.
 */
function mayBeStale(
  query: RequestQuery,
  maxStale: number,
  { cluster }: QuerySettings,
  { path, age }: ReadContext,
): boolean {
  if (maxStale > 0) return age <= maxStale
  if (query.has('stale')) return true
  if (query.has('leader')) return false
  return cluster.discoveryMaxStale > 0 && age <= cluster.discoveryMaxStale && /^\/v1\/(?:catalog|health)\//.test(path)
}

/**
 * Parses `wait` to milliseconds, capped at the maximum. Uses the default if it is absent or not positive.
 * @throws MusterError 400
 */
export function readWait(text: string, settings: Pick<Settings, 'defaultQueryTime' | 'maxQueryTime'>): number {
  const wait = text === '' ? settings.defaultQueryTime : parseDuration(text)
  if (wait === undefined) throw badParameter('Invalid wait time')
  return Math.min(wait > 0 ? wait : settings.defaultQueryTime, settings.maxQueryTime)
}

/**
 * Parses `index` without loss of precision; 0 if absent.
 * @throws MusterError 400
 */
export function readExactIndex(text: string): bigint {
  if (text === '') return 0n
  const index = /^\d{1,20}$/.test(text) ? BigInt(text) : undefined
  if (index === undefined || index > maxUint64) throw badParameter('Invalid index')
  return index
}

/**
 * Returns the maximum age in milliseconds that a valid Cache-Control header allows. A view is old only while no server
 * can refresh it, so `stale-if-error` applies.
 */
export function maxCacheAge(header = ''): number {
  const parts = cacheParts(header)
  const msOf = (name: string): number | undefined => {
    const part = parts.find(one => one.startsWith(`${name}=`))
    return part === undefined ? undefined : Number(part.slice(name.length + 1)) * 1000
  }
  return Math.max(parts.includes('must-revalidate') ? 0 : (msOf('max-age') ?? Infinity), msOf('stale-if-error') ?? 0)
}

const cacheParts = (header: string): readonly string[] =>
  header
    .toLowerCase()
    .split(',')
    .map(one => one.trim())

function checkCacheControl(header: string): void {
  for (const part of cacheParts(header)) {
    const seconds = /^(?:max-age|stale-if-error)=(.*)$/.exec(part)?.[1]
    if (seconds !== undefined && !/^\d{1,9}$/.test(seconds)) throw badParameter('Invalid Cache-Control header.')
  }
}
