import { signal, type Signal } from '@preact/signals'
import { useLayoutEffect } from 'preact/hooks'
import { urlOf, withQuery } from '../api.js'
import { credentials, token } from '../session.js'
import { texts } from '../texts.js'
import { bodyAfter, EventReader, type ResponseEvent } from './events.js'
import { isOutage, readablePath } from './outage.js'

/**
 * The current response to a watched request. When ready, `hint` is set if the result is empty because ACLs filtered out
 * everything. `filtered` is set if ACLs have removed entries, or may have.
 */
export type Live<Data> = { readonly filtered?: boolean } & (
  | { readonly state: 'loading' }
  | { readonly state: 'ready'; readonly data: Data; readonly hint: string }
  | { readonly state: 'refused'; readonly status: number; readonly message: string; readonly hint: string }
)

export const isMissing = (live: Live<unknown>): boolean => live.state === 'refused' && live.status === 404

interface WatchedRequest {
  readonly path: string
  readonly response: Signal<Live<unknown>>
  /** Number of components that use it. */
  users: number
  body: string
  /** The index of the last response; undefined if the endpoint has none. */
  index: string | undefined
}

/** The agent counts as unreachable after this much silence. It sends a heartbeat every 5 seconds. */
const heartbeatTimeoutMs = 12_000

/** Delay before an unused request is dropped from the stream. */
const unwatchDelayMs = 2000

/** Unused responses are cached up to this count, for back navigation. */
const maxCached = 12

const loading: Live<never> = { state: 'loading' }

/** All watches share one URL, and the agent accepts 16 KiB of headers. The longest ASCII key fits into this. */
const maxEncodedPath = 6000

const tooLong: Live<never> = { state: 'refused', status: 414, message: texts.refused.tooLong, hint: '' }

interface Disconnection {
  /** The time of the last data, in wall-clock milliseconds. */
  readonly since: number
  /** The response, if the stream was rejected. */
  readonly rejection: string | undefined
}

/** Undefined while the stream works. */
export const disconnection = signal<Disconnection | undefined>(undefined)

/** Time of the last data from the agent. */
let lastContact = Date.now()

const watched = new Map<string, WatchedRequest>()
let connection: { readonly abort: AbortController; readonly paths: ReadonlySet<string> } | undefined
let scheduled: ReturnType<typeof setTimeout> | undefined

/**
 * Watches a GET request and rerenders the component when the response changes. All watches share one connection, which
 * is open only while the page is visible. An undefined path requests nothing. A stream has at most 24 watches, so a
 * path that depends on a row of a list belongs in `useData`.
 */
export function useLive<Data>(path: string | undefined): Live<Data> {
  const isTooLong = encodeURIComponent(path ?? '').length > maxEncodedPath
  useLayoutEffect(() => {
    if (path === undefined || isTooLong) return
    const entry = entryOf(path)
    entry.users++
    update(0)
    return () => {
      entry.users--
      update(unwatchDelayMs)
    }
  }, [path])
  if (isTooLong) return tooLong
  return path === undefined ? loading : (entryOf(path).response.value as Live<Data>)
}

function entryOf(path: string): WatchedRequest {
  const known = watched.get(path)
  if (known !== undefined) return known
  const entry = { path, response: signal<Live<unknown>>(loading), users: 0, body: '', index: undefined }
  watched.set(path, entry)
  return entry
}

/** Must run in a task of its own: during a render, an entry that a component has read has no user yet. */
function evictUnused(): void {
  const unused = [...watched.values()].filter(({ users }) => users === 0)
  for (const { path } of unused.slice(0, -maxCached)) watched.delete(path)
}

/** Syncs the connection with the requests in use after `delay` milliseconds, unless a sync is already due sooner. */
function update(delay: number): void {
  if (delay === 0 && scheduled !== undefined) clearTimeout(scheduled)
  else if (scheduled !== undefined) return
  scheduled = setTimeout(() => {
    scheduled = undefined
    evictUnused()
    const active = [...watched.values()].filter(({ users }) => users > 0)
    if (document.hidden || active.length === 0) disconnect()
    else if (
      connection?.paths.size !== active.length
      || active.some(({ path }) => connection?.paths.has(path) !== true)
    )
      void connect(active)
  }, delay)
}

function disconnect(): void {
  connection?.abort.abort()
  connection = undefined
}

async function connect(active: readonly WatchedRequest[]): Promise<void> {
  disconnect()
  const abort = new AbortController()
  const current = (connection = { abort, paths: new Set(active.map(({ path }) => path)) })
  const contactBefore = lastContact
  // Reconnect regardless of the error.
  const rejection = await receive(active, abort).catch(() => undefined)
  const isSilent = abort.signal.aborted || lastContact === contactBefore
  abort.abort()
  if (connection !== current) return
  connection = undefined
  // A stream also ends when a watch loses its permission. The next attempt shows whether the agent is gone.
  if (isSilent) disconnection.value = { since: lastContact, rejection }
  // The next connection may reach another agent, where these indexes are meaningless.
  for (const entry of watched.values()) entry.index = undefined
  update(500)
}

/** The statuses with which a proxy reports that the agent does not respond. */
const gatewayErrors = [502, 504]

/** Applies events until the stream ends. Returns the response if the stream was rejected. */
async function receive(active: readonly WatchedRequest[], abort: AbortController): Promise<string | undefined> {
  const targets = active.map(({ path, index }) => withQuery(readablePath(path), { index }))
  const query = new URLSearchParams([...targets.map(target => ['watch', target]), ['patch', '']])
  let watchdog = setTimeout(() => abort.abort(), heartbeatTimeoutMs)
  try {
    const { ok, status, statusText, body } = await fetch(urlOf(`/v1/agent/stream?${query.toString()}`), {
      headers: credentials(),
      signal: abort.signal,
    })
    if (!ok || body === null) return gatewayErrors.includes(status) ? undefined : `${status} ${statusText}`.trim()
    const reader = body.pipeThrough(new TextDecoderStream()).getReader()
    const events = new EventReader()
    for (;;) {
      const { done, value } = await reader.read()
      if (done || abort.signal.aborted) return undefined
      clearTimeout(watchdog)
      watchdog = setTimeout(() => abort.abort(), heartbeatTimeoutMs)
      lastContact = Date.now()
      disconnection.value = undefined
      for (const event of events.read(value)) applyEvent(active[event.watch], event)
    }
  } finally {
    clearTimeout(watchdog)
  }
}

function applyEvent(entry: WatchedRequest | undefined, event: ResponseEvent): void {
  if (entry === undefined) return
  entry.body = bodyAfter(entry.body, event)
  entry.index = event.index
  entry.response.value = responseOf(entry.body, event)
}

/** Never throws, so that a bad response affects only its own watch. */
function responseOf(body: string, { status, hint = '', ...event }: ResponseEvent): Live<unknown> {
  const filtered = event.filtered === true
  const failure = (message: string): Live<never> => ({ state: 'refused', status, message, hint, filtered })
  if (status >= 400) return failure(body.trim())
  try {
    return { state: 'ready', data: JSON.parse(body) as unknown, hint, filtered }
  } catch {
    return failure(texts.refused.unexpected(status))
  }
}

function reconnect(): void {
  disconnect()
  for (const entry of watched.values()) entry.index = undefined
  update(0)
}

document.addEventListener('visibilitychange', () => {
  update(0)
})

isOutage.subscribe(reconnect)

// Logging in or out changes what is visible.
token.subscribe(() => {
  for (const entry of watched.values()) {
    entry.body = ''
    entry.response.value = loading
  }
  reconnect()
})
