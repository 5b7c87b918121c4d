import { MusterError } from '../../lib/errors.js'
import { parseDuration } from '../../lib/time/duration.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { inapplicableKeys } from '../../model/consumers/watch-types.js'
import { fileAndLine, type DeclaredWatch } from '../../config/index.js'
import type { WatchHandler, WatchPlan, WatchQuery } from './types.js'
import { parseExactly, readUint64 } from '../../lib/data/big-numbers.js'
import { fieldsOf, isObject } from '../../lib/data/plain-data.js'
import { platform } from '../../lib/platform/index.js'

// Consul's watch handlers get data that its client library decoded and re-encoded, so it includes the empty fields that
// the API omits.

/** Parses a KV response, with flags as bigints. */
function readEntries(text: string): unknown {
  const entries = parseExactly(text)
  return Array.isArray(entries)
    ? entries.map(entry => ({ Session: '', ...fieldsOf(entry), Flags: readUint64(fieldsOf(entry).Flags) ?? 0n }))
    : entries
}

const defaultDefinition = {
  HTTP: '',
  Header: null,
  Method: '',
  Body: '',
  TLSServerName: '',
  TLSSkipVerify: false,
  TCP: '',
  Interval: '0s',
  Timeout: '0s',
  DeregisterCriticalServiceAfter: '0s',
}

/** Fills in each check's definition defaults. Returns other data unchanged. */
const checksWithDefaults = (checks: unknown): unknown =>
  Array.isArray(checks)
    ? checks.map((check: unknown) =>
        isObject(check) ? { ...check, Definition: { ...defaultDefinition, ...fieldsOf(check.Definition) } } : check,
      )
    : checks

/** Fills in the check definition defaults of each service instance. */
const instancesWithDefaults = (instances: unknown): unknown =>
  Array.isArray(instances)
    ? instances.map((instance: unknown) =>
        isObject(instance) ? { ...instance, Checks: checksWithDefaults(instance.Checks) } : instance,
      )
    : instances

/** A watch as written in the config. The schema has already validated the types. */
interface WatchConfig {
  readonly type?: string
  readonly datacenter?: string
  readonly stale?: boolean
  readonly token?: string
  readonly handler_type?: string
  readonly handler?: string
  readonly args?: string | readonly string[]
  readonly http_handler_config?: {
    readonly path?: string
    readonly method?: string
    readonly timeout?: string
    readonly header?: Readonly<Record<string, readonly string[]>>
    readonly tls_skip_verify?: boolean
  }
  readonly key?: string
  readonly prefix?: string
  readonly service?: string
  readonly tag?: string | readonly string[]
  readonly filter?: string
  readonly passingonly?: boolean
  readonly state?: string
  readonly name?: string
  readonly service_id?: string
}

/**
 * Builds a runnable plan from a declared watch.
 * @throws MusterError WATCH_INVALID with Consul's message and the declaration's position
 */
export function watchPlan(declared: DeclaredWatch): WatchPlan {
  const written = declared.written as WatchConfig
  const invalid = (text: string): MusterError =>
    new MusterError('WATCH_INVALID', `${fileAndLine(declared.origin)}: ${text}`)
  const type = written.type ?? ''
  if (type === '') throw invalid('Watch type must be specified')
  const make = Object.hasOwn(queries, type) ? queries[type] : undefined
  if (make === undefined) throw invalid(`Unsupported watch type: ${type}; known are ${Object.keys(queries).join(', ')}`)
  const inapplicable = inapplicableKeys(type, Object.keys(declared.written))
  if (inapplicable.length > 0) throw invalid(`Invalid parameters: [${inapplicable.join(' ')}]`)
  const query = make(written, invalid)
  const handler = handlerOf(written, invalid)
  return {
    identity: JSON.stringify(sorted(declared.written)),
    label:
      `${type} ${written.key ?? written.prefix ?? written.service ?? written.name ?? written.service_id ?? ''}`.trim()
      + ` (${fileAndLine(declared.origin)})`,
    position: fileAndLine(declared.origin),
    query,
    handler,
  }
}

type ErrorFactory = (text: string) => MusterError
type MakeQuery = (written: WatchConfig, invalid: ErrorFactory) => WatchQuery

const same: WatchQuery['pick'] = body => body

/** Consul's client drops one leading slash, so the prefix `/` stands for all keys. */
const kvPath = (key: string): string => `/v1/kv/${encodeKey(key.replace(/^\//, ''))}`

const queries: Readonly<Record<string, MakeQuery>> = {
  key: (written, invalid) => ({
    path: `${kvPath(required(written.key, 'Must specify a single key to watch', invalid))}${search(written)}`,
    read: readEntries,
    pick: (body, present) => (present && Array.isArray(body) ? (body[0] as unknown) : null),
  }),
  keyprefix: (written, invalid) => ({
    path: `${kvPath(required(written.prefix, 'Must specify a single prefix to watch', invalid))}${search(written, ['recurse', ''])}`,
    read: readEntries,
    pick: (body, present) => (present ? body : null),
  }),
  event: written => ({
    path: `/v1/event/list${search(written, ...(written.name === undefined || written.name === '' ? [] : [['name', written.name] as const]))}`,
    pick: same,
    newItems: newEvents,
  }),
  services: written => ({ path: `/v1/catalog/services${search(written, ['names-only', ''])}`, pick: same }),
  nodes: written => ({ path: `/v1/catalog/nodes${search(written)}`, pick: same }),
  service: (written, invalid) => ({
    path: `/v1/health/service/${encodeURIComponent(required(written.service, 'Must specify a single service to watch', invalid))}${search(
      written,
      ...[written.tag ?? []].flat().map(tag => ['tag', tag] as const),
      ...(written.passingonly === true ? [['passing', '1'] as const] : []),
    )}`,
    pick: instancesWithDefaults,
  }),
  agent_service: (written, invalid) => ({
    path: `/v1/agent/service/${encodeURIComponent(required(written.service_id, 'Must specify a single service ID to watch', invalid))}${search(written)}`,
    pick: same,
    byHash: true,
  }),
  checks: (written, invalid) => {
    const { service = '', state = '' } = written
    if (service !== '' && state !== '') throw invalid('Cannot specify service and state')
    return {
      path:
        service === ''
          ? `/v1/health/state/${encodeURIComponent(state === '' ? 'any' : state)}${search(written)}`
          : `/v1/health/checks/${encodeURIComponent(service)}${search(written)}`,
      pick: checksWithDefaults,
    }
  },
}

/** Returns the events that were not in `before`, or undefined if there are none. */
function newEvents(before: unknown, data: unknown): unknown {
  const ids = (list: unknown): readonly unknown[] =>
    Array.isArray(list) ? list.map(event => (event as { readonly ID?: unknown } | null)?.ID) : []
  const known = new Set(ids(before))
  const fresh = Array.isArray(data)
    ? data.filter(event => !known.has((event as { readonly ID?: unknown } | null)?.ID))
    : []
  return fresh.length === 0 ? undefined : fresh
}

function handlerOf(written: WatchConfig, invalid: ErrorFactory): WatchHandler {
  const http = written.http_handler_config
  const handlers = [written.args, written.handler, http].filter(one => one !== undefined)
  if (handlers.length === 0) throw invalid('Must define a watch handler')
  if (handlers.length > 1) throw invalid('Only one watch handler allowed')
  if (written.handler !== undefined)
    return { type: 'script', args: platform.processes.shell(written.handler, process.env.SHELL) }
  if (written.args !== undefined) {
    const args = [written.args].flat()
    if (args.length === 0 || args[0] === '') throw invalid('Must define a watch handler: args is empty')
    return { type: 'script', args }
  }
  const timeout = parseDuration(http?.timeout ?? '10s')
  if (timeout === undefined || timeout <= 0)
    throw invalid(`http_handler_config.timeout: "${http?.timeout ?? ''}" is not a duration above 0`)
  return {
    type: 'http',
    url: required(http?.path, 'http_handler_config needs a path', invalid),
    method: http?.method ?? 'POST',
    timeout,
    header: http?.header ?? {},
    tlsSkipVerify: http?.tls_skip_verify === true,
  }
}

function required(text: string | undefined, message: string, invalid: ErrorFactory): string {
  if (text === undefined || text === '') throw invalid(message)
  return text
}

function search(written: WatchConfig, ...more: readonly (readonly [string, string])[]): string {
  const parameters = new URLSearchParams()
  if (isNonEmpty(written.datacenter)) parameters.append('dc', written.datacenter)
  if (written.stale === true) parameters.append('stale', '')
  if (isNonEmpty(written.token)) parameters.append('token', written.token)
  if (isNonEmpty(written.filter)) parameters.append('filter', written.filter)
  for (const [name, value] of more) parameters.append(name, value)
  const text = parameters.toString()
  return text === '' ? '' : `?${text}`
}

/** Preserves slashes, which are part of the key's path. */
const encodeKey = (key: string): string => key.split('/').map(encodeURIComponent).join('/')

/** Sorts object keys recursively, so equal content serializes identically. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, item]) => [key, sorted(item)]),
  )
}
