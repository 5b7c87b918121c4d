import { fieldsOf } from '../common/plain-data.js'
import type { WatchQuery } from './types.js'

/** The index or content hash of a watch's last response. */
export interface Position {
  readonly by: 'index' | 'hash'
  readonly value: string
}

/** The `wait` time of each blocking query. */
const blockingWait = '5m'

/**
 * Parses a response body.
 * @throws SyntaxError
 */
export const parseWatchBody = (query: WatchQuery, text: string): unknown =>
  text === '' ? null : (query.read ?? JSON.parse)(text)

/** Returns the position after a response. If it is undefined, the next query does not block. */
export function nextPosition(query: WatchQuery, index: string, body: unknown): Position | undefined {
  if (query.byHash !== true) return index === '' ? undefined : { by: 'index', value: index }
  const { ContentHash } = fieldsOf(body)
  return typeof ContentHash === 'string' ? { by: 'hash', value: ContentHash } : undefined
}

/** Returns the blocking query parameters for a position. */
export const waitParameters = (position: Position | undefined): Readonly<Record<string, string>> =>
  position === undefined ? {} : { [position.by]: position.value, wait: blockingWait }

/** Returns the index to pass to a handler. It is 0 for hash-based watches, as in Consul. */
export const indexOf = (position: Position | undefined): string =>
  position === undefined ? '' : position.by === 'index' ? position.value : '0'

/** Appends the blocking query parameters to a path. */
export function withWaitParameters(path: string, position: Position | undefined): string {
  const parameters = new URLSearchParams(waitParameters(position)).toString()
  return parameters === '' ? path : `${path}${path.includes('?') ? '&' : '?'}${parameters}`
}
