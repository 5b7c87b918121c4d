import { createHash } from 'node:crypto'
import { exactKinds, viewKinds, type ExactKind, type ViewKind } from '../../../catalog/index.js'
import { fieldsOf, renameKeys } from '../../../lib/data/plain-data.js'
import { invalidMessage, MessageReader } from '../../rpc/index.js'
import type { RateLimit } from '../../../lib/async/token-bucket.js'

/*
 * The wire format of views. Each line of the stream is a JSON {@link ViewUpdate} or {@link StreamStatus}.
 */

/**
 * `stream` opens a stream, `update` adds and removes its views, `barrier` requests a status line once all earlier
 * changes have been sent, and `datacenters` lists the other datacenters.
 */
export const viewMethods = {
  stream: 'view/entries',
  update: 'view/wanted',
  barrier: 'view/barrier',
  datacenters: 'view/datacenters',
} as const

/** Maximum views per stream: enough for every service of a large cluster. Clients cache fewer. */
export const maxViews = 32_768
/** Maximum length of a view name, as in the catalog. */
export const maxNameLength = 1024
const maxRows = 3_000_000

export interface ViewId {
  readonly kind: ViewKind | ExactKind
  readonly name: string
  /**
   * Identifies the ACL permissions that filter the view: tokens that get the same results have the same fingerprint.
   * It is {@link noFingerprint} if ACLs are disabled, and in DNS views, which the server filters by the token alone.
   */
  readonly fingerprint: string
}

/** The fingerprint of every caller when ACLs are disabled. */
export const noFingerprint = ''

/** A request for one view, with the index that the client already has (0: none). */
export interface ViewSubscriptionRequest extends ViewId {
  readonly index: number
  /**
   * The {@link digestOfRows} of the client's rows. The index alone does not identify them, since it may recur after a
   * restore.
   */
  readonly digest?: string
  /** The token that the view is filtered by; '' for anonymous. Never logged. */
  readonly token: string
}

/**
 * A catalog entry: its store key and its stored JSON value. DNS views omit fields that DNS does not need, such as check
 * output, which changes often and does not affect health. HTTP views have all fields and the entry's revisions.
 */
export type ViewRow =
  | readonly [key: string, value: string]
  | readonly [key: string, value: string, created: number, modified: number]

/**
 * One line of the stream. Without `from` it is a full snapshot at `index`. With `from` it holds the changes since that
 * index: rows to insert or replace, and keys to remove.
 *
 * On the wire it is an object with `kind`, `name`, `rights` (the fingerprint; omitted if {@link noFingerprint}), `from`
 * and `remove` (omitted in a snapshot), `rows` and `index`. A denied view has `refused` instead of rows. Row values are
 * nested JSON strings, so the server encodes each once per revision for all agents and views, and the client decodes it
 * only when it changes.
 *
 * A different format needs a new RPC, because a missing field would be read as no change.
 */
export interface ViewUpdate extends Omit<ViewSubscriptionRequest, 'token'> {
  /** Whether ACLs filtered out any entries. */
  readonly isFiltered: boolean
  readonly from: number | undefined
  /** Whether the server denied the view. */
  readonly isDenied: boolean
  readonly rows: readonly ViewRow[]
  readonly remove: readonly string[]
}

/** Identifies the content of a view by the JSON of its rows, in any order. */
export const digestOfRows = (rows: Iterable<string>): string =>
  createHash('sha256')
    .update([...rows].sort().join())
    .digest('base64url')
    .slice(0, 22)

export const viewKey = ({ kind, name, fingerprint }: ViewId): string => `${kind} ${fingerprint} ${name}`

export interface ViewStreamRequest {
  readonly stream: string
  /** The datacenter of the views; '' for the server's own. */
  readonly datacenter: string
  /** Views to add to and remove from the stream. */
  readonly add: readonly ViewSubscriptionRequest[]
  readonly remove: readonly ViewSubscriptionRequest[]
  /** Per-view rate limit for changes, set when the stream opens. If omitted, each change is sent immediately. */
  readonly rateLimit?: RateLimit | undefined
}

/**
 * A keepalive line, marked on the wire by the field `hello`. A server sends one when the stream opens, one after the
 * requested views, and then one periodically.
 */
export interface StreamStatus {
  /** Milliseconds since the server's data was last known to be current. */
  readonly age: number
  /** Milliseconds until the next status. */
  readonly next: number
  /** Set in reply to `view/barrier`: the stream has delivered all changes from before that call. */
  readonly barrier?: number
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readStatus(value: unknown): StreamStatus {
  const status = new MessageReader(value, 'a stream status')
  return {
    age: status.number('age'),
    next: status.number('next'),
    ...(status.has('barrier') && { barrier: status.number('barrier') }),
  }
}

/** Whether views of this kind contain whole entries with their revisions. */
export const isExact = (kind: ViewKind | ExactKind): kind is ExactKind => exactKinds.some(one => one === kind)

/** Applies the wire names `rights` and `pace`. Without a `datacenter`, the request is for the server's own. */
export function encodeViewStreamRequest(
  request: Omit<ViewStreamRequest, 'datacenter'> & { readonly datacenter?: string },
): object {
  const encode = (view: ViewSubscriptionRequest): object => renameKeys(view, { fingerprint: 'rights' })
  const views = { add: request.add.map(encode), remove: request.remove.map(encode) }
  return renameKeys({ ...request, ...views }, { rateLimit: 'pace' })
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readViewStreamRequest(body: unknown): ViewStreamRequest {
  const reader = new MessageReader(body, 'a view request')
  return {
    stream: reader.text('stream'),
    datacenter: reader.optionalText('datacenter') ?? '',
    add: reader.list('add', maxViews, readViewRequest),
    remove: reader.list('remove', maxViews, readViewRequest),
    rateLimit: reader.has('pace') ? readRateLimit(reader.object('pace')) : undefined,
  }
}

function readRateLimit(rateLimit: MessageReader): RateLimit {
  const rate = rateLimit.number('rate')
  const burst = rateLimit.number('burst')
  if (rate <= 0 || burst < 1) throw invalidMessage('the view rate limit must be greater than 0')
  return { rate, burst }
}

/** The line of the stream that denies a view. */
export const encodeDeniedView = ({ kind, name, fingerprint }: ViewId): object => ({
  kind,
  name,
  rights: fingerprint,
  index: 0,
  refused: true,
})

/** @throws MusterError CLUSTER_MESSAGE */
export function readUpdate(value: unknown): ViewUpdate {
  const update = new MessageReader(value, 'a view')
  const { token: _none, ...id } = readViewRequest(value)
  const header = { ...id, isFiltered: update.has('filtered') }
  if (update.has('refused'))
    return { ...header, from: undefined, isDenied: update.flag('refused'), rows: [], remove: [] }
  if (!update.has('rows')) throw invalidMessage('a view has no rows')
  const rows = update.list('rows', maxRows, row => readRow(row, isExact(header.kind)))
  if (!update.has('from')) return { ...header, from: undefined, isDenied: false, rows, remove: [] }
  return {
    ...header,
    from: update.number('from'),
    isDenied: false,
    rows,
    remove: update.list('remove', maxRows, readKey),
  }
}

function readRow(value: unknown, exact: boolean): ViewRow {
  const [key, text, created, modified] = Array.isArray(value) ? (value as readonly unknown[]) : []
  if (typeof key !== 'string' || typeof text !== 'string')
    throw invalidMessage('a view row is missing its key or value')
  if (!exact) return [key, text]
  if (typeof created === 'number' && typeof modified === 'number') return [key, text, created, modified]
  throw invalidMessage('a view row is missing its revisions')
}

function readKey(value: unknown): string {
  if (typeof value === 'string') return value
  throw invalidMessage('a row key is not a string')
}

function readViewRequest(value: unknown): ViewSubscriptionRequest {
  const { kind, name, index, rights: fingerprint = noFingerprint, token = '', digest } = fieldsOf(value)
  const known = [...viewKinds, ...exactKinds].find(one => one === kind)
  if (known === undefined || typeof name !== 'string' || name.length > maxNameLength || typeof index !== 'number') {
    throw invalidMessage('a view has a missing or invalid kind, name or index')
  }
  if (typeof fingerprint !== 'string' || typeof token !== 'string')
    throw invalidMessage('the fingerprint or token of a view is not a string')
  return { kind: known, name, index, fingerprint, token, ...(typeof digest === 'string' && { digest }) }
}
