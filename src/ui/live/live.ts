import { signal, type Signal } from '@preact/signals'
import { useLayoutEffect } from 'preact/hooks'
import { urlOf, withQuery } from '../api.js'
import { credentials, token } from '../session.js'
import { bodyAfter, EventReader, type ResponseEvent } from './events.js'

/**
 * The current response to a watched request. When ready, `hint` is set if the result is empty because ACLs filtered out
 * everything. `filtered` is set if ACLs have removed entries, or may have.
 */
export type Live<Data> = { readonly filtered?: boolean } & (
  | { readonly state: 'loading' }
  | { readonly state: 'ready'; readonly data: Data; readonly index: string; readonly hint: string }
  | { readonly state: 'refused'; readonly status: number; readonly message: string; readonly hint: string }
)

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

/** When the agent stopped responding, in wall-clock milliseconds; undefined while it responds. */
export const disconnectedSince = signal<number | undefined>(undefined)

/** Time of the last data from the agent. */
let lastContact = Date.now()

const watched = new Map<string, WatchedRequest>()
let connection: { readonly abort: AbortController; readonly paths: ReadonlySet<string> } | undefined
let scheduled: ReturnType<typeof setTimeout> | undefined

/**
 * Watches a GET request and rerenders the component when the response changes. All watches share one connection, which
 * is open only while the page is visible. An undefined path requests nothing.
 */
export function useLive<Data>(path: string | undefined): Live<Data> {
  useLayoutEffect(() => {
    if (path === undefined) return
    const entry = entryOf(path)
    entry.users++
    update(0)
    return () => {
      entry.users--
      update(unwatchDelayMs)
    }
  }, [path])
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
  try {
    await receive(active, abort)
  } catch {
    // Reconnect regardless of the error.
  }
  if (connection !== current) return
  connection = undefined
  disconnectedSince.value ??= lastContact
  // The next connection may reach another agent, where these indexes are meaningless.
  for (const entry of watched.values()) entry.index = undefined
  update(500)
}

async function receive(active: readonly WatchedRequest[], abort: AbortController): Promise<void> {
  const targets = active.map(({ path, index }) => withQuery(path, { index }))
  const query = new URLSearchParams([...targets.map(target => ['watch', target]), ['patch', '']])
  let watchdog = setTimeout(() => abort.abort(), heartbeatTimeoutMs)
  try {
    const { ok, body } = await fetch(urlOf(`/v1/agent/stream?${query.toString()}`), {
      headers: credentials(),
      signal: abort.signal,
    })
    if (!ok || body === null) return
    const reader = body.pipeThrough(new TextDecoderStream()).getReader()
    const events = new EventReader()
    for (;;) {
      const { done, value } = await reader.read()
      if (done || abort.signal.aborted) return
      clearTimeout(watchdog)
      watchdog = setTimeout(() => abort.abort(), heartbeatTimeoutMs)
      lastContact = Date.now()
      disconnectedSince.value = undefined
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
  const { status, index = '', hint = '', filtered = false } = event
  entry.response.value =
    status < 400
      ? { state: 'ready', data: JSON.parse(entry.body) as unknown, index, hint, filtered }
      : { state: 'refused', status, message: entry.body.trim(), hint, filtered }
}

document.addEventListener('visibilitychange', () => {
  update(0)
})

// Logging in or out changes what is visible.
token.subscribe(() => {
  disconnect()
  for (const entry of watched.values()) {
    entry.index = undefined
    entry.response.value = loading
  }
  update(0)
})
