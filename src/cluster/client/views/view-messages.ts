import { createHash } from 'node:crypto'
import { exactKinds, viewKinds, type ExactKind, type ViewKind } from '../../../catalog/index.js'
import { fieldsOf } from '../../../lib/data/plain-data.js'
import {
  anything,
  boolean,
  checked,
  decodeMember,
  ifValid,
  list,
  number,
  object,
  oneOf,
  optional,
  renamed,
  string,
  withDefault,
  type Decoded,
  type Decoder,
} from '../../../lib/json/decoders.js'
import { DecodeError } from '../../../lib/json/decode-error.js'
import { done, items, marker, RpcMethod, text } from '../../rpc/index.js'

/*
 * The wire format of views. Each line of the stream is a JSON {@link ViewUpdate} or {@link StreamStatus}.
 */

/** Maximum views per stream: enough for every service of a large cluster. Clients cache fewer. */
export const maxViews = 32_768
/** Maximum length of a view name, as in the catalog. */
export const maxNameLength = 1024
const maxRows = 3_000_000

/** The fingerprint of every caller when ACLs are disabled. */
export const noFingerprint = ''

const viewFields = {
  kind: oneOf(...viewKinds, ...exactKinds),
  name: checked(string, 'a name in the catalog', name => name.length <= maxNameLength),
  /**
   * Identifies the ACL permissions that filter the view: tokens that get the same results have the same fingerprint.
   * It is {@link noFingerprint} if ACLs are disabled, and in DNS views, which the server filters by the token alone.
   */
  fingerprint: renamed('rights', withDefault(string, noFingerprint)),
  index: number,
  /**
   * The {@link digestOfRows} of the client's rows. The index alone does not identify them, since it may recur after a
   * restore.
   */
  digest: ifValid(string),
}

/** A request for one view, with the index that the client already has (0: none). */
const subscriptionRequest = object({
  ...viewFields,
  /** The token that the view is filtered by; '' for anonymous. Never logged. */
  token: withDefault(string, ''),
})
export type ViewSubscriptionRequest = Decoded<typeof subscriptionRequest>

export type ViewId = Pick<ViewSubscriptionRequest, 'kind' | 'name' | 'fingerprint'>

const streamRequest = object({
  stream: text,
  /** The datacenter of the views; missing or '' for the server's own. */
  datacenter: optional(text),
  /** Views to add to and remove from the stream. */
  add: items(subscriptionRequest, maxViews),
  remove: items(subscriptionRequest, maxViews),
  /** Per-view rate limit for changes, set when the stream opens. If omitted, each change is sent immediately. */
  rateLimit: renamed(
    'pace',
    optional(
      checked(object({ rate: number, burst: number }), 'greater than 0', ({ rate, burst }) => rate > 0 && burst >= 1),
    ),
  ),
})
export type ViewStreamRequest = Decoded<typeof streamRequest>

/**
 * A keepalive line, marked on the wire by the field `hello`. A server sends one when the stream opens, one after the
 * requested views, and then one periodically.
 */
const streamStatus = object({
  /** Milliseconds since the server's data was last known to be current. */
  age: number,
  /** Milliseconds until the next status. */
  next: number,
  /** Set in reply to `view/barrier`: the stream has delivered all changes from before that call. */
  barrier: optional(number),
})
export type StreamStatus = Decoded<typeof streamStatus>

export const viewMethods = {
  /** Opens a stream. Its response is any number of lines. */
  stream: new RpcMethod('view/entries', streamRequest, line =>
    'hello' in fieldsOf(line) ? streamStatus(line) : viewUpdate(line),
  ),
  /** Adds and removes the views of a stream. */
  update: new RpcMethod('view/wanted', streamRequest, done),
  /** Requests a status line once all earlier changes have been sent. */
  barrier: new RpcMethod('view/barrier', object({ stream: text, datacenter: text, barrier: number }), done),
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

/** Whether views of this kind contain whole entries with their revisions. */
export const isExact = (kind: ViewKind | ExactKind): kind is ExactKind => exactKinds.some(one => one === kind)

/** The line of the stream that denies a view. */
export const encodeDeniedView = ({ kind, name, fingerprint }: ViewId): object => ({
  kind,
  name,
  rights: fingerprint,
  index: 0,
  refused: true,
})

const updateFields = object({
  ...viewFields,
  filtered: marker,
  isDenied: renamed('refused', optional(boolean)),
  from: optional(number),
  rows: anything,
  remove: items(string, maxRows),
})

/** Written out, because a view can have millions of rows. */
const rowsOf = (exact: boolean): Decoder<readonly ViewRow[]> =>
  list((value): ViewRow => {
    const [key, json, created, modified] = Array.isArray(value) ? (value as readonly unknown[]) : []
    if (typeof key !== 'string' || typeof json !== 'string') throw new DecodeError(' is missing its key or value')
    if (!exact) return [key, json]
    if (typeof created === 'number' && typeof modified === 'number') return [key, json, created, modified]
    throw new DecodeError(' is missing its revisions')
  }, maxRows)

export function viewUpdate(value: unknown): ViewUpdate {
  const { filtered = false, isDenied, from, rows, remove, ...id } = updateFields(value)
  const header = { ...id, isFiltered: filtered, isDenied: isDenied ?? false }
  if (isDenied !== undefined) return { ...header, from: undefined, rows: [], remove: [] }
  const decodedRows = decodeMember(rowsOf(isExact(id.kind)), rows, 'rows')
  return { ...header, from, rows: decodedRows, remove: from === undefined ? [] : remove }
}
