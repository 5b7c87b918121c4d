import { checkPermission, checkWritesTree, denied, type AclFilter } from '../../policy/index.js'
import {
  kvAcquire,
  kvCas,
  kvDelete,
  kvDeleteCas,
  kvDeleteTree,
  kvKey,
  kvPut,
  kvRelease,
  type CatalogCommand,
  type KvData,
} from '../../catalog/index.js'
import { maxUint64 } from '../../lib/data/big-numbers.js'
import { MusterError } from '../../lib/errors.js'
import { json, type ApiResponse } from '../response/api-response.js'
import { lockErrorText } from '../response/rejections.js'
import type { RouteDeps } from '../deps.js'
import { waiting } from '../parameters.js'
import type { RequestQuery } from '../request/query.js'
import { notFoundBody, builtJson } from '../reads/reads.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { foldKeys, kvJson } from '../serializers/kv-json.js'
import type { Caller } from '../../model/acl/access.js'
import { jsonList, mappedJsonList, type ResponseContent } from '../response/body-serializer.js'
import { itemBytes } from '../response/work-queue.js'
import { filtering, visiting, type Work } from '../../lib/async/in-slices.js'
import { badParameter } from '../request/bad-parameter.js'

/** `/v1/kv/*`. The rest of the path is the key, or a prefix with `recurse` and `keys`. */
export const kvRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/kv/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Read a key or all below a prefix',
      parameters: {
        ...waiting,
        raw: 'Return only the raw value.',
        recurse: 'Return all keys with this prefix, with their values.',
        keys: 'Return only the names of the keys with this prefix.',
        separator: 'With `keys`: truncate each name after the first separator that follows the prefix.',
      },
      requires: {
        checkedByHandler: '`key:read` on one key, and `key:list` on lists with `acl.enable_key_list_policy`',
      },
      filtersBy: ['key'],
      reads: ({ rest }) => [{ resource: 'key', name: rest, isPrefix: true }],
      handler: request => read(deps, request),
    },
    PUT: {
      summary: 'Write a key',
      parameters: {
        flags: 'A number stored with the key.',
        cas: 'Write only if the `ModifyIndex` matches; `0` writes only if the key does not exist.',
        acquire: 'Lock the key for this session.',
        release: 'Release the lock held by this session.',
      },
      body: 'The raw value.',
      requires: { resource: 'key', access: 'write', name: ({ rest }) => rest },
      filtersBy: 'nothing',
      handler: request => put(deps, request),
    },
    DELETE: {
      summary: 'Delete a key or all below a prefix',
      parameters: { recurse: 'Delete all keys with this prefix.', cas: 'Delete only if the `ModifyIndex` matches.' },
      requires: { checkedByHandler: '`key:write` on the key, or with `recurse` on all keys with the prefix' },
      filtersBy: 'nothing',
      handler: request => remove(deps, request),
    },
    bodyLimit: settings => settings.limits.kvMaxValueSize,
  },
]

const noKey = 'Missing key name'

// A value may be any document, so browsers must not render it as a page from this origin.
const rawHeaders = ['X-Content-Type-Options', 'nosniff', 'Content-Security-Policy', 'sandbox']

function read(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { caller, query, rest } = request
  const below = query.has('keys') ? keys : query.has('recurse') ? list : undefined
  if (below === undefined) {
    checkPermission(caller, 'key', 'read', required(rest, noKey))
    return get(deps, request)
  }
  return below(deps, request, lister => {
    if (deps.settings().acl.enableKeyListPolicy) checkPermission(lister, 'key', 'list', rest)
  })
}

function get({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const key = required(request.rest, noKey)
  const raw = request.query.has('raw')
  return reads.respond(request, {
    topic: catalog.kv.topics.one(key),
    varyBy: ['raw'],
    build: (_isClientWaiting, aclFilter) => {
      const entry = catalog.kv.get(key)
      // A blocking caller may have lost its permission while waiting.
      if (!aclFilter.canRead('key', key)) throw denied(request.caller, 'key', 'read', key)
      if (entry === undefined && catalog.unreadableKeys.has(kvKey(key))) throw unreadableKey(key)
      if (entry === undefined) return notFoundBody
      return raw
        ? { status: 200, type: 'text/plain', bytes: entry.value, headers: rawHeaders }
        : builtJson(`[${kvJson(entry)}]`)
    },
  })
}

/** A 404 would make the application use its default, or create the key again. */
const unreadableKey = (key: string): MusterError =>
  new MusterError('CATALOG_UNREADABLE', `the stored value of key ${JSON.stringify(key)} cannot be decoded`, {
    hint: 'run "muster doctor" on the servers for the remedy',
  })

function list(
  { catalog, reads }: RouteDeps,
  request: ApiRequest,
  authorize: (caller: Caller) => void,
): Promise<ApiResponse> {
  const { rest: prefix, client } = request
  return reads.respond(request, {
    topic: catalog.kv.topics.below(prefix),
    varyBy: ['recurse'],
    authorize,
    build: (isClientWaiting, aclFilter) => {
      const bytes = catalog.kv.countBelow(prefix) * itemBytes.capturedKey
      return reads.collect({ client, isClientWaiting }, listing(catalog.kv, prefix, aclFilter), bytes)
    },
  })
}

function* listing(kv: RouteDeps['catalog']['kv'], prefix: string, aclFilter: AclFilter): Work<ResponseContent> {
  const all = yield* kv.captureBelow(prefix)
  const entries = aclFilter.isDisabled ? all : yield* filtering(all, ({ key }) => aclFilter.canRead('key', key))
  if (entries.length === 0) return notFoundBody
  // The values count too, because the list retains those that are overwritten.
  let retainedBytes = 0
  yield* visiting(entries, ({ size }) => (retainedBytes += itemBytes.capturedKey + size))
  return { ...jsonList(entries, entry => kvJson(entry.decode())), retainedBytes }
}

function keys(
  { catalog, reads }: RouteDeps,
  request: ApiRequest,
  authorize: (caller: Caller) => void,
): Promise<ApiResponse> {
  const { rest: prefix, query, client } = request
  // Old clients use this misspelled name.
  const separator = query.first(query.has('separator') ? 'separator' : 'seperator')
  function* listingKeys(all: readonly string[], aclFilter: AclFilter): Work<ResponseContent> {
    const visible = aclFilter.isDisabled ? all : yield* filtering(all, key => aclFilter.canRead('key', key))
    const found = foldKeys(visible, prefix, separator)
    // If keys were hidden by ACLs, respond with an empty list instead of 404.
    return found.length === 0 && prefix !== '' && !aclFilter.hasFiltered
      ? notFoundBody
      : mappedJsonList(found, key => key)
  }
  return reads.respond(request, {
    topic: catalog.kv.topics.below(prefix),
    varyBy: ['keys', 'separator', 'seperator'],
    authorize,
    build: (isClientWaiting, aclFilter) => {
      const all = [...catalog.kv.keysBelow(prefix)]
      return reads.collect({ client, isClientWaiting }, listingKeys(all, aclFilter), all.length * itemBytes.reference)
    },
  })
}

function put({ catalog }: RouteDeps, { rest, query, body, consul, cause }: ApiRequest): Promise<ApiResponse> {
  const key = required(rest, noKey)
  rejectConflictingFlags(query, ['cas', 'acquire', 'release'])
  const data: KvData = { key, value: body, flags: query.has('flags') ? parseUint(query.first('flags')) : 0n }
  return catalog.execute(putCommand(data, query), cause).then(toResponse, (error: unknown) => {
    if (!(error instanceof MusterError) || error.code !== 'KV_SESSION') throw error
    throw new MusterError(error.code, lockErrorText(consul, error.message, query.first('acquire')))
  })
}

const toResponse = ({ result }: { readonly result: boolean }): ApiResponse => json(result)

function putCommand(data: KvData, query: RequestQuery): CatalogCommand<boolean> {
  if (query.has('cas')) return kvCas(data, Number(parseUint(query.first('cas'))))
  if (query.has('acquire')) return kvAcquire(data, query.first('acquire'))
  return query.has('release') ? kvRelease(data, query.first('release')) : kvPut(data)
}

async function remove({ catalog }: RouteDeps, { rest, query, caller, cause }: ApiRequest): Promise<ApiResponse> {
  rejectConflictingFlags(query, ['recurse', 'cas'])
  if (query.has('recurse')) {
    checkWritesTree(caller, rest)
    // The command deletes the keys in the local state, so that state must be current.
    await catalog.barrier()
    return json((await catalog.execute(kvDeleteTree(rest), cause)).result)
  }
  const key = required(rest, noKey)
  checkPermission(caller, 'key', 'write', key)
  const command: CatalogCommand<boolean> = query.has('cas')
    ? kvDeleteCas(key, Number(parseUint(query.first('cas'))))
    : kvDelete(key)
  return json((await catalog.execute(command, cause)).result)
}

function rejectConflictingFlags(query: RequestQuery, flags: readonly string[]): void {
  if (flags.filter(flag => query.has(flag)).length < 2) return
  // Omit the token, since the message may be logged.
  const params = [...query.entries()].filter(([name]) => name !== 'token')
  const sorted = new URLSearchParams(params.map(([name, value]): [string, string] => [name, value]))
  sorted.sort()
  throw badParameter(`Conflicting flags: ${sorted.toString()}`)
}

/**
 * Parses an unsigned 64-bit integer, with the error messages of Go's strconv and Consul's status.
 * @throws MusterError 500
 */
function parseUint(text: string): bigint {
  const rejection = (reason: string): MusterError =>
    new MusterError('HTTP_PARAMETER', `strconv.ParseUint: parsing ${JSON.stringify(text.slice(0, 64))}: ${reason}`)
  if (!/^\d+$/.test(text)) throw rejection('invalid syntax')
  // More than 20 digits always exceed the maximum, so longer strings need no parsing.
  const value = /^0*\d{1,20}$/.test(text) ? BigInt(text.replace(/^0+(?=\d)/, '')) : maxUint64 + 1n
  if (value > maxUint64) throw rejection('value out of range')
  return value
}
