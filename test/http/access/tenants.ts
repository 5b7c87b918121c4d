import { gunzipSync } from 'node:zlib'
import { startCoordinate } from '../../../src/model/catalog/coordinate.js'
import type { TestRequestOptions, Reply } from '../support/send-request.js'

/**
 * A tenant whose names and values all start with `word`. One tenant's word is a prefix of the other's, to provoke
 * mismatches.
 */
export interface Tenant {
  readonly word: string
  /** Matches this tenant's data, but not the other's. */
  readonly theirs: RegExp
  readonly rules: string
}

const resources = ['node', 'service', 'key', 'session', 'event', 'query']
const prefixRules = (word: string, policy: string): string =>
  resources.map(resource => `${resource}_prefix "${word}" { policy = "${policy}" }`).join('\n')
/** A node that both tenants can read, each with its own services on it. */
export const commonNode = 'common'
const seesCommon = `node "${commonNode}" { policy = "read" }`

export const tenants: readonly [Tenant, Tenant] = [
  {
    word: 'kim-',
    theirs: /kim-(?!o-)/i,
    rules: [prefixRules('kim-', 'write'), prefixRules('kim-o-', 'deny'), seesCommon].join('\n'),
  },
  { word: 'kim-o-', theirs: /kim-o-/i, rules: [prefixRules('kim-o-', 'write'), seesCommon].join('\n') },
]

/** Kinds of named entries. */
const kinds = ['node', 'web', 'key', 'query', 'api', 'event']

/** An API request, and the names in it that the response may therefore repeat. */
export interface Request extends TestRequestOptions {
  readonly path: string
  readonly named: readonly string[]
}

/** IDs of the sessions and queries created so far. */
export type Ids = readonly string[]

/** Number of entries of each kind that are written and deleted at random. */
const count = 4
/** Name suffix of the entries that random writes never touch, so that some data remains at the end. */
const permanentNumber = 9

/** Names and IDs of {@link permanentEntries}, newest IDs first. */
export const permanentNames = (ids: Ids): readonly string[] => [
  'any',
  ...tenants.flatMap(({ word }) => kinds.map(kind => `${word}${kind}-${permanentNumber}`)),
  ...ids.slice(-2 * count).reverse(),
]

/** Generates random requests. Each tenant occasionally uses a name of the other. */
export class Requests {
  readonly #random: () => number
  readonly #routes: readonly string[]

  /** @param routes paths that can be read, with `*` as the placeholder for a name */
  constructor(random: () => number, routes: readonly string[]) {
    this.#random = random
    this.#routes = routes
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)] as Item
  }

  /** Returns a name of this kind, usually one of the tenant's own. */
  #name(kind: string, { word }: Tenant): string {
    const whose = this.#random() < 0.9 ? word : this.#pick(tenants).word
    return `${whose}${kind}-${Math.floor(this.#random() * count)}`
  }

  /** Candidates for the `*` of a route. */
  names(ids: Ids): readonly string[] {
    const ofTenants = tenants.flatMap(({ word }) =>
      kinds.flatMap(kind => [...Array(count).keys(), permanentNumber].map(number => `${word}${kind}-${number}`)),
    )
    return ['', 'any', commonNode, 'kim-', 'kim-o-', ...ofTenants, ...ids.slice(-count)]
  }

  read(ids: Ids): Request {
    const parameters = Array.from({ length: Math.floor(this.#random() * 3) }, () => this.#parameter())
    const path = this.#pick(this.#routes)
    const name = this.#pick(this.names(ids))
    return {
      path: `${path.replace('*', name)}${parameters.length === 0 ? '' : `?${parameters.join('&')}`}`,
      named: [name, ...parameters.map(one => decodeURIComponent(one.split('=')[1] ?? ''))],
      headers: this.#random() < 0.2 ? { 'Accept-Encoding': 'gzip' } : {},
    }
  }

  #parameter(): string {
    const node = this.#name('node', this.#pick(tenants))
    return this.#pick([
      'pretty',
      'stale',
      'consistent',
      'cached',
      'recurse',
      'keys',
      'raw',
      'passing',
      'separator=-',
      `near=${node}`,
      `node-meta=owner:${node}`,
      `tag=${this.#name('tag', this.#pick(tenants))}`,
      `filter=${encodeURIComponent('Node != ""')}`,
      `filter=${encodeURIComponent('Service.Service != "x"')}`,
      `index=${Math.floor(this.#random() * 2000)}&wait=20ms`,
    ])
  }

  write(tenant: Tenant, ids: Ids): Request {
    const node = this.#name('node', tenant)
    return this.#pick(
      writes(tenant, {
        node,
        web: this.#name('web', tenant),
        key: this.#name('key', tenant),
        query: this.#name('query', tenant),
        api: this.#name('api', tenant),
        event: this.#name('event', tenant),
        number: Math.floor(this.#random() * count),
        id: this.#pick(['', ...ids]),
      }),
    )
  }
}

/** Names, which determine who may write, and IDs, which may belong to the other tenant. */
interface Named {
  readonly node: string
  readonly web: string
  readonly key: string
  readonly query: string
  readonly api: string
  readonly event: string
  readonly number: number
  readonly id: string
}

const put = (path: string, body: unknown = {}, method = 'PUT'): Request => ({
  path: `/v1/${path}`,
  method,
  body,
  named: (JSON.stringify(body) + path).match(/kim-[a-z0-9-]+/g) ?? [],
})

/** Returns the possible writes. Both tenants use the same service and check IDs. */
function writes({ word }: Tenant, { node, web, key, query, api, event, number, id }: Named): readonly Request[] {
  const service = { ID: `id-${number}`, Service: web, Tags: [`${word}tag`], Meta: { a: `${word}meta` }, Port: 1 }
  const check = { CheckID: `check-${number}`, Name: `${word}check`, Notes: `${word}notes`, Output: `${word}output` }
  const ofService = { ...check, ServiceID: service.ID, Status: 'passing' }
  const onNode = { Node: node, Address: '192.0.2.1', NodeMeta: { owner: `${word}owner` } }
  const value = `${word}value`
  return [
    put('catalog/register', { ...onNode, Service: service, Check: ofService }),
    put('catalog/register', { ...onNode, Check: check }),
    put('catalog/register', { Node: commonNode, SkipNodeUpdate: true, Service: service, Check: ofService }),
    put('agent/service/register', { Name: api, Check: { CheckID: check.CheckID, TTL: '1h', Notes: `${word}notes` } }),
    put('agent/check/register', { CheckID: check.CheckID, Name: `${word}check`, ServiceID: api, TTL: '1h' }),
    put(`agent/check/pass/${check.CheckID}?note=${word}note`),
    put(`kv/${key}`, value),
    put(`kv/${key}?acquire=${id}`, value),
    put('txn', [{ KV: { Verb: 'set', Key: key, Value: Buffer.from(value).toString('base64') } }]),
    put('txn', [{ KV: { Verb: 'get', Key: key } }, { Service: { Verb: 'get', Node: node, Service: service } }]),
    put('txn', [{ KV: { Verb: 'get-tree', Key: 'kim-' } }, { Node: { Verb: 'get', Node: { Node: node } } }]),
    put('session/create', { Node: node, Name: `${word}session`, Checks: [] }),
    put('query', { Name: query, Service: { Service: `${word}web-1`, Tags: [`${word}tag`] } }, 'POST'),
    put(`event/fire/${event}`, `${word}payload`),
    put('coordinate/update', { Node: node, Coord: { Vec: startCoordinate.vec, Error: 1, Height: 0.1 } }),
    put(`query/${id}`, { Name: query, Service: { Service: `${word}web-1` } }),
    put(`session/destroy/${id}`),
    put(`agent/service/deregister/${api}`),
    put('catalog/deregister', { Node: node }),
    put('catalog/deregister', { Node: node, ServiceID: service.ID }),
  ]
}

/** Requests that create one entry of each kind for a tenant, with IDs that no other request uses. */
export const permanentEntries = (tenant: Tenant): readonly Request[] => {
  const name = (kind: string): string => `${tenant.word}${kind}-${permanentNumber}`
  const named = { node: name('node'), web: name('web'), key: name('key'), query: name('query'), api: name('api') }
  return writes(tenant, {
    ...named,
    event: name('event'),
    number: permanentNumber + tenants.indexOf(tenant),
    id: '',
  }).slice(0, 15)
}

/** Returns the headers and body of a response, with base64 values decoded and the names from the request removed. */
export function responseText({ headers, bytes }: Reply, named: readonly string[]): string {
  const body = (headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes).toString()
  const encoded = [...body.matchAll(/"(?:Value|Payload)":\s*"([^"]+)"/g)].map(([, text = '']) =>
    Buffer.from(text, 'base64').toString(),
  )
  let text = [JSON.stringify(headers), body, ...encoded].join('\n')
  for (const name of named) if (name !== '') text = text.replaceAll(name, '')
  return text
}
