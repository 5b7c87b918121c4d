import { maxUint64 } from '../../common/big-numbers.js'
import { parseDuration } from '../../common/duration.js'
import { MusterError } from '../../common/errors.js'
import type { Settings } from '../../config/index.js'
import type { Query } from '../request/query.js'

/** How a read is to be answered: as new as what, after which change, and from where. */
export interface ReadOptions {
  readonly consistency: 'leader' | 'consistent' | 'stale'
  /** 0: at once. */
  readonly index: number
  /** Longest wait in milliseconds, jitter not yet added. */
  readonly wait: number
  readonly cached: boolean
}

const refuse = (message: string): MusterError => new MusterError('HTTP_PARAMETER', message, { status: 400 })

/**
 * How old the state is that a read would be answered from: `age` is milliseconds since a leader was last heard of, 0
 * while there is one.
 */
export interface View {
  readonly path: string
  readonly age: number
}

type QuerySettings = Pick<Settings, 'defaultQueryTime' | 'maxQueryTime'> & {
  readonly cluster: Pick<Settings['cluster'], 'discoveryMaxStale'>
}

/**
 * Reads consistency and blocking parameters.
 * @throws MusterError 400 for values that are none, and for modes that exclude each other.
 */
export function readOptions(
  query: Query,
  cacheControl: string | undefined,
  settings: QuerySettings,
  view: View = { path: '', age: 0 },
): ReadOptions {
  const consistent = query.has('consistent')
  const cached = query.has('cached')
  const stale = query.first('max_stale')
  const maxStale = stale === '' ? 0 : parseDuration(stale)
  if (maxStale === undefined) throw refuse(`Invalid max_stale value "${stale}"`)
  if ((query.has('stale') || maxStale > 0) && consistent)
    throw refuse('Cannot specify ?stale with ?consistent, conflicting semantics.')
  if (cached && consistent) throw refuse('Cannot specify ?cached with ?consistent, conflicting semantics.')
  if (cached && cacheControl !== undefined) checkCacheControl(cacheControl)
  return {
    consistency: consistent ? 'consistent' : mayBeStale(query, maxStale, settings, view) ? 'stale' : 'leader',
    index: Number(readExactIndex(query.first('index'))),
    wait: readWait(query.first('wait'), settings),
    cached,
  }
}

/**
 * Whether a stale answer is allowed: by the request, within its `max_stale` in milliseconds when that is above 0, or by
 * `discovery_max_stale` if the request does not say.
 */
function mayBeStale(query: Query, maxStale: number, { cluster }: QuerySettings, { path, age }: View): boolean {
  if (maxStale > 0) return age <= maxStale
  if (query.has('stale')) return true
  if (query.has('leader')) return false
  return cluster.discoveryMaxStale > 0 && age <= cluster.discoveryMaxStale && /^\/v1\/(?:catalog|health)\//.test(path)
}

/** Whether a server that is in touch with its leader answers a read with default consistency. Refuses nothing. */
export function isDefaultRead(query: Query, path: string, settings: QuerySettings): boolean {
  const maxStale = query.has('max_stale') ? (parseDuration(query.first('max_stale')) ?? 0) : 0
  return !query.has('consistent') && !mayBeStale(query, maxStale, settings, { path, age: 0 })
}

/** `wait` in milliseconds: the default when absent or not above 0, at most the maximum. @throws MusterError 400 */
export function readWait(text: string, settings: Pick<Settings, 'defaultQueryTime' | 'maxQueryTime'>): number {
  const wait = text === '' ? settings.defaultQueryTime : parseDuration(text)
  if (wait === undefined) throw refuse('Invalid wait time')
  return Math.min(wait > 0 ? wait : settings.defaultQueryTime, settings.maxQueryTime)
}

/** `index` exactly, 0 when it is absent. @throws MusterError 400 */
export function readExactIndex(text: string): bigint {
  if (text === '') return 0n
  const index = /^\d{1,20}$/.test(text) ? BigInt(text) : undefined
  if (index === undefined || index > maxUint64) throw refuse('Invalid index')
  return index
}

/** How old an answer from a cache may be in milliseconds, by a Cache-Control header that is in order. */
export function maxCacheAge(header = ''): number {
  const parts = cacheParts(header)
  if (parts.includes('must-revalidate')) return 0
  const seconds = parts.map(part => /^max-age=(\d{1,9})$/.exec(part)?.[1]).find(one => one !== undefined)
  return seconds === undefined ? Infinity : Number(seconds) * 1000
}

const cacheParts = (header: string): readonly string[] =>
  header
    .toLowerCase()
    .split(',')
    .map(one => one.trim())

function checkCacheControl(header: string): void {
  for (const part of cacheParts(header)) {
    const seconds = /^(?:max-age|stale-if-error)=(.*)$/.exec(part)?.[1]
    if (seconds !== undefined && !/^\d{1,9}$/.test(seconds)) throw refuse('Invalid Cache-Control header.')
  }
}
