import { exactKinds, viewKinds, type ExactKind, type ViewKind } from '../../../catalog/index.js'
import { MusterError } from '../../../common/errors.js'
import { Shape } from '../../../rpc/index.js'
import type { ViewPace } from './view-pace.js'

export const viewMethods = { stream: 'view/entries', want: 'view/wanted', datacenters: 'view/datacenters' } as const

/** The calls and the message format with which a server serves views. */
export interface ViewProtocol {
  readonly stream: string
  readonly want: string
  /** The lines that bring an agent from `state` (0: nothing) to the view's current state. */
  lines(view: { linesAfter(state: number): readonly Buffer[] }, state: number): readonly Buffer[]
}

/** Sends a view once, then its changes. */
export const incrementalViews: ViewProtocol = { ...viewMethods, lines: (view, state) => view.linesAfter(state) }

/** Most views of one stream: every service of a large cluster. A client keeps fewer. */
export const maxViews = 32_768
/** Longest name of a view in characters, as in the catalog. */
const maxNameLength = 1024
const maxRows = 3_000_000

/** What a view is of. */
export interface ViewId {
  readonly kind: ViewKind | ExactKind
  readonly name: string
  /**
   * What the view is filtered for: the same text for all callers who may see the same. {@link noRights} without access
   * control, and of views that an agent keeps for itself, which show what its token may see.
   */
  readonly rights: string
}

/** The rights of everybody where there is no access control. */
export const noRights = ''

/** One view, and the index that the client has of it; 0: none. */
export interface Want extends ViewId {
  readonly index: number
  /** Whose view it is: it shows what the holder of this token may see. '' for nobody's. Never logged. */
  readonly token: string
}

/**
 * An entry of the catalog: its store key, and its value as the catalog stores it, which is JSON text. Views of DNS
 * leave out of it what DNS has no use for, e.g. outputs of checks, which change often and say nothing about health.
 * Those of HTTP have everything, and the revisions of the entry.
 */
export type ViewRow =
  readonly [key: string, value: string] | readonly [key: string, value: string, created: number, modified: number]

/**
 * One line of the stream. Without `from` it is all of a view at an index. With it, it is what has changed since that
 * index, which the client has: rows to be put in the place of those with the same keys, and keys whose rows are gone.
 * On the wire it is an object of `kind`, `name`, `rights` (left out when they are {@link noRights}), `from` and
 * `remove` (left out of a whole view), `rows`, and `index`. A row's value travels as a text within that JSON, so that
 * the server encodes it once for each revision, for all agents and views that get it, and the client keeps it as it
 * comes and decodes it only when it has changed.
 * A view that the server refuses is said so by `refused` in the place of rows.
 * Another format needs another {@link ViewProtocol}: a missing field would read as no change.
 */
export interface ViewUpdate extends Omit<Want, 'token'> {
  /** Whether there are entries that it leaves out, since they may not be seen. */
  readonly isFiltered: boolean
  readonly from: number | undefined
  /** The server does not let anybody have such a view. */
  readonly isRefused: boolean
  readonly rows: readonly ViewRow[]
  readonly remove: readonly string[]
}

/** One text for a view. */
export const viewKey = ({ kind, name, rights }: ViewId): string => `${kind} ${rights} ${name}`

/** What the streams of views and changes to them say. */
export interface Wants {
  readonly stream: string
  /** The datacenter whose views are wanted; '' for the one of the server. */
  readonly datacenter: string
  /** Views to be added to the stream and views to be removed. */
  readonly add: readonly Want[]
  readonly remove: readonly Want[]
  /** How often a stream wants to be told of changes of one view, said as it begins; not given: of each at once. */
  readonly pace?: ViewPace | undefined
}

/** Whether views of a kind show whole entries with their revisions. */
export const isExact = (kind: ViewKind | ExactKind): kind is ExactKind => exactKinds.some(one => one === kind)

/** @throws MusterError CLUSTER_MESSAGE */
export function readWants(body: unknown): Wants {
  const wants = new Shape(body, 'a view request')
  return {
    stream: wants.text('stream'),
    datacenter: wants.optionalText('datacenter') ?? '',
    add: wants.list('add', maxViews, readWant),
    remove: wants.list('remove', maxViews, readWant),
    pace: wants.has('pace') ? readPace(wants.object('pace')) : undefined,
  }
}

function readPace(pace: Shape): ViewPace {
  const [rate, burst] = [pace.number('rate'), pace.number('burst')]
  if (rate <= 0 || burst < 1) throw malformed('the view rate limit must be greater than 0')
  return { rate, burst }
}

/** @throws MusterError CLUSTER_MESSAGE */
export function readUpdate(value: unknown): ViewUpdate {
  const update = new Shape(value, 'a view')
  const { token: _none, ...id } = readWant(value)
  const want = { ...id, isFiltered: update.has('filtered') }
  if (update.has('refused'))
    return { ...want, from: undefined, isRefused: update.flag('refused'), rows: [], remove: [] }
  if (!update.has('rows')) throw malformed('a view has no rows')
  const rows = update.list('rows', maxRows, row => readRow(row, isExact(want.kind)))
  if (!update.has('from')) return { ...want, from: undefined, isRefused: false, rows, remove: [] }
  return {
    ...want,
    from: update.number('from'),
    isRefused: false,
    rows,
    remove: update.list('remove', maxRows, readKey),
  }
}

function readRow(value: unknown, exact: boolean): ViewRow {
  const [key, text, created, modified] = Array.isArray(value) ? (value as readonly unknown[]) : []
  if (typeof key !== 'string' || typeof text !== 'string') throw malformed('a view row is missing its key or value')
  if (!exact) return [key, text]
  if (typeof created === 'number' && typeof modified === 'number') return [key, text, created, modified]
  throw malformed('a view row is missing its revisions')
}

function readKey(value: unknown): string {
  if (typeof value === 'string') return value
  throw malformed('a row key is not a string')
}

function readWant(value: unknown): Want {
  const { kind, name, index, rights = noRights, token = '' } = (value ?? {}) as Partial<Record<keyof Want, unknown>>
  const known = [...viewKinds, ...exactKinds].find(one => one === kind)
  if (known === undefined || typeof name !== 'string' || name.length > maxNameLength || typeof index !== 'number') {
    throw malformed('a view has a missing or invalid kind, name or index')
  }
  if (typeof rights !== 'string' || typeof token !== 'string') throw malformed('the fingerprint or token of a view is not a string')
  return { kind: known, name, index, rights, token }
}

const malformed = (message: string): MusterError =>
  new MusterError('CLUSTER_MESSAGE', message, { status: 400, hint: 'the other agent may be running a different version' })
