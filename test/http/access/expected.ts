import { startCoordinate } from '../../../src/catalog/model/coordinate.js'
import { ids } from './world.js'

/** A status, and a body that equals or matches `body` and does not match `hides`. */
export interface Told {
  readonly status: number
  readonly body?: string | RegExp
  readonly hides?: RegExp
}

/**
 * The permissions that a request requires, each with the response to a token that lacks it. A request without a token
 * gets the first response. `a token`: any existing token. `anybody`: no token is required, but one that is sent must
 * exist. `nothing`: the token is ignored.
 */
export type Takes = Readonly<Record<string, Told>> | 'a token' | 'anybody' | 'nothing'

/**
 * A request to a {@link World} and its required permissions, written like `service:read web`. A trailing `*` marks a
 * name prefix, and `|` separates alternatives.
 */
export interface Expected {
  /** Path and query string; defaults to the path of the route. */
  readonly ask?: string
  readonly body?: unknown
  readonly takes: Takes
  /** The response to a token with exactly these permissions; defaults to 200. */
  readonly gives?: Told
}

const denied: Told = { status: 403, body: 'Permission denied' }
/** The name is omitted if the caller neither sent it nor may read it. */
const missing = (access: string, name: string): Told => ({
  status: 403,
  body: new RegExp(`^Permission denied: Missing ${access}(?: on ${name})?$`),
})
const left = (body: string): Told => ({ status: 200, body })
const without = (hides: RegExp): Told => ({ status: 200, hides })
const shows = (body: RegExp): Told => ({ status: 200, body })
const told = (status: number, body?: RegExp): Told => ({ status, ...(body && { body }) })

/** Permissions whose absence causes Consul's plain `Permission denied`. */
const may = (...rights: readonly string[]): Readonly<Record<string, Told>> =>
  Object.fromEntries(rights.map(right => [right, denied]))
const mayWrite = (...rights: readonly string[]): Readonly<Record<string, Told>> =>
  Object.fromEntries(rights.map(right => [right, missing(...(right.split(' ') as [string, string]))]))

const noOperation: Told = {
  status: 409,
  body: '{"Results":null,"Errors":[{"OpIndex":0,"What":"Permission denied"}]}',
}
const operation = (kind: string, given: object, ...rights: readonly string[]): Expected => ({
  body: [{ [kind]: given }],
  takes: Object.fromEntries(rights.map(right => [right, noOperation])),
})
/** A read-only transaction, whose response also has query metadata. */
const checking = (given: object, right: string, gives?: Told): Expected => ({
  body: [{ KV: given }],
  takes: { [right]: told(409, /^{"Results":null,"Errors":\[{"OpIndex":0,"What":"Permission denied"}\],/) },
  ...(gives && { gives }),
})
const reading = (kind: string, given: object, right: string, body: RegExp): Expected => ({
  body: [{ [kind]: given }],
  takes: { [right]: shows(/"Results":\[\]/) },
  gives: shows(body),
})

const nodeMeta = { Node: 'box', ID: ids.node, Address: '192.0.2.1' }
const secondNode = 'd00d0000-0000-4000-8000-000000000001'
const service = (name: string, id = name): object => ({ Service: name, ID: id })
const rules = { Name: 'new', Rules: '' }
const autopilot = (access: string): Takes => ({
  [`operator:${access}`]: { status: 403, body: `Permission denied: Missing operator:${access} permissions` },
})
const keyringRead: Takes = { 'keyring:read': { status: 500, body: 'Reading keyring denied by ACLs' } }
const noKeyring = told(500, /^Keyring is empty/)
const keyringWrite: Expected = {
  body: { Key: 'x' },
  takes: { 'keyring:write': { status: 500, body: 'Modifying keyring denied due to ACLs' } },
  gives: noKeyring,
}
const instance: Takes = { 'node:read box': left('[]'), 'service:read web': left('[]') }
const aclRead: Expected = { takes: may('acl:read') }
const noProfile: Expected = { takes: may('operator:read'), gives: told(404) }

const ofAgent: Readonly<Record<string, readonly Expected[]>> = {
  'GET /v1/agent/self': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/members': [{ takes: { 'node:read n1': left('[]') }, gives: shows(/n1/) }],
  'GET /v1/agent/host': [{ takes: may('operator:read') }],
  'GET /v1/agent/version': [{ takes: 'nothing' }],
  'GET /v1/agent/ready': [{ takes: 'nothing' }],
  'GET /v1/agent/services': [{ takes: { 'service:read api': left('{}') }, gives: shows(/api-1/) }],
  'PUT /v1/agent/service/register': [
    { body: { ID: 'api-1', Name: 'api' }, takes: mayWrite('service:write api') },
    { body: { ID: 'api-1', Name: 'other' }, takes: mayWrite('service:write other', 'service:write api') },
    {
      body: { Name: 'other', Check: { CheckID: 'beat', TTL: '1s' } },
      takes: mayWrite('service:write other', 'service:write api'),
    },
    {
      body: { Name: 'other', Checks: [{ CheckID: 'ssd', TTL: '1s' }] },
      takes: mayWrite('service:write other', 'node:write n1'),
    },
    // An alias check reveals the output of its target.
    {
      body: { Name: 'other', Check: { AliasService: 'api-1' } },
      takes: { ...mayWrite('service:write other'), ...may('service:read api') },
    },
    { body: { ID: 'new', Name: 'new', Check: { AliasService: 'new' } }, takes: mayWrite('service:write new') },
  ],
  'PUT /v1/agent/service/deregister/*': [
    { ask: '/v1/agent/service/deregister/api-1', takes: mayWrite('service:write api') },
  ],
  'PUT /v1/agent/service/maintenance/*': [
    { ask: '/v1/agent/service/maintenance/api-1?enable=true', takes: mayWrite('service:write api') },
  ],
  'GET /v1/agent/service/*': [{ ask: '/v1/agent/service/api-1', takes: may('service:read api') }],
  'GET /v1/agent/checks': [
    { takes: { 'service:read api': without(/beat/) }, gives: shows(/beat/) },
    { takes: { 'node:read n1': without(/ssd/) }, gives: shows(/ssd/) },
  ],
  'GET /v1/agent/sync': [{ takes: 'anybody' }],
  'PUT /v1/agent/check/register': [
    { body: { Name: 'new', ServiceID: 'api-1', TTL: '1s' }, takes: mayWrite('service:write api') },
    { body: { Name: 'new', TTL: '1s' }, takes: mayWrite('node:write n1') },
    { body: { Name: 'beat', TTL: '1s' }, takes: mayWrite('node:write n1', 'service:write api') },
    {
      body: { Name: 'new', ServiceID: 'api-1', AliasNode: 'BOX', AliasService: 'web-1' },
      takes: { ...mayWrite('service:write api'), ...may('node:read box', 'service:read web') },
    },
  ],
  'PUT /v1/agent/check/deregister/*': [
    { ask: '/v1/agent/check/deregister/beat', takes: mayWrite('service:write api') },
    { ask: '/v1/agent/check/deregister/ssd', takes: mayWrite('node:write n1') },
  ],
  'PUT /v1/agent/maintenance': [{ ask: '/v1/agent/maintenance?enable=true', takes: may('node:write n1') }],
  'PUT /v1/agent/check/pass/*': [{ ask: '/v1/agent/check/pass/beat', takes: mayWrite('service:write api') }],
  'PUT /v1/agent/check/warn/*': [{ ask: '/v1/agent/check/warn/ssd', takes: mayWrite('node:write n1') }],
  'PUT /v1/agent/check/fail/*': [{ ask: '/v1/agent/check/fail/beat', takes: mayWrite('service:write api') }],
  'PUT /v1/agent/check/update/*': [
    { ask: '/v1/agent/check/update/beat', body: { Status: 'passing' }, takes: mayWrite('service:write api') },
  ],
  'GET /v1/agent/health/service/id/*': [{ ask: '/v1/agent/health/service/id/api-1', takes: may('service:read api') }],
  'GET /v1/agent/health/service/name/*': [{ ask: '/v1/agent/health/service/name/api', takes: may('service:read api') }],
  'PUT /v1/agent/join/*': [{ ask: '/v1/agent/join/192.0.2.9', takes: may('agent:write n1') }],
  'PUT /v1/agent/leave': [{ takes: may('agent:write n1') }],
  'PUT /v1/agent/force-leave/*': [{ ask: '/v1/agent/force-leave/box', takes: may('operator:write') }],
  'PUT /v1/agent/reload': [{ takes: may('agent:write n1') }],
  'GET /v1/agent/plan': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/templates': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/dns': [{ takes: may('agent:read n1') }],
  // test/cli/explain-verdicts.test.ts covers its filtering.
  'GET /v1/agent/dns/verdict': [{ ask: '/v1/agent/dns/verdict?name=web', takes: 'anybody', gives: told(404) }],
  'GET /v1/agent/problems': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/sources': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/config': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/config/file': [{ takes: may('agent:read n1'), gives: told(404) }],
  'GET /v1/agent/config/settings': [{ takes: may('agent:read n1') }],
  // Each watched request is authorized separately; see stream.test.ts.
  'GET /v1/agent/stream': [{ takes: 'nothing', gives: told(400) }],
  'GET /v1/agent/check/history/*': [
    { ask: '/v1/agent/check/history/beat', takes: may('service:read api') },
    { ask: '/v1/agent/check/history/ssd', takes: may('node:read n1') },
  ],
  'PUT /v1/agent/token/*': [{ ask: '/v1/agent/token/default', body: { Token: '' }, takes: may('agent:write n1') }],
  // A valid request would stream forever.
  'GET /v1/agent/monitor': [{ ask: '/v1/agent/monitor?loglevel=x', takes: may('agent:read n1'), gives: told(400) }],
  'GET /v1/agent/metrics': [{ takes: may('agent:read n1') }],
  'GET /v1/agent/metrics/stream': [
    { ask: '/v1/agent/metrics/stream?format=prometheus', takes: may('agent:read n1'), gives: told(400) },
  ],
  'GET /metrics': [{ takes: may('agent:read n1') }],
}

const ofCatalog: Readonly<Record<string, readonly Expected[]>> = {
  'GET /v1/catalog/datacenters': [{ takes: 'nothing' }],
  'GET /v1/catalog/nodes': [{ takes: { 'node:read box': left('[]') }, gives: shows(/box/) }],
  'GET /v1/catalog/services': [{ takes: { 'service:read web': left('{}') }, gives: shows(/web/) }],
  'GET /v1/catalog/service/*': [{ ask: '/v1/catalog/service/web', takes: instance, gives: shows(/web-1/) }],
  'GET /v1/catalog/node/*': [
    {
      ask: '/v1/catalog/node/box',
      takes: { 'node:read box': left('null'), 'service:read web': without(/web/) },
      gives: shows(/web-1/),
    },
  ],
  'GET /v1/catalog/node-services/*': [
    {
      ask: '/v1/catalog/node-services/box',
      takes: { 'node:read box': left('{"Node":null,"Services":null}'), 'service:read web': without(/web/) },
      gives: shows(/web-1/),
    },
  ],
  'PUT /v1/catalog/register': [
    { body: { Node: 'new', Address: '192.0.2.2' }, takes: may('node:write new') },
    { body: { ...nodeMeta, Address: '192.0.2.2' }, takes: may('node:write box') },
    { body: { ...nodeMeta, Service: service('new') }, takes: may('service:write new') },
    { body: { ...nodeMeta, Service: service('new', 'web-1') }, takes: may('service:write new', 'service:write web') },
    { body: { ...nodeMeta, Check: { Name: 'new', ServiceID: 'web-1' } }, takes: may('service:write web') },
    { body: { ...nodeMeta, Check: { Name: 'new' } }, takes: may('node:write box') },
    { body: { ...nodeMeta, Check: { Name: 'up' } }, takes: may('node:write box', 'service:write web') },
    // The ID selects the node, so this renames it and removes its entries.
    { body: { ...nodeMeta, Node: 'new' }, takes: may('node:write new', 'node:write box') },
  ],
  'PUT /v1/catalog/deregister': [
    { body: { Node: 'box' }, takes: may('node:write box') },
    ...['service:write web|node:write box', 'node:write box|service:write web'].flatMap(either => [
      { body: { Node: 'box', ServiceID: 'web-1' }, takes: may(either) },
      { body: { Node: 'box', CheckID: 'up' }, takes: may(either) },
    ]),
    { body: { Node: 'box', CheckID: 'disk' }, takes: may('node:write box') },
  ],
  'GET /v1/coordinate/datacenters': [{ takes: 'nothing' }],
  'GET /v1/coordinate/nodes': [{ takes: { 'node:read box': left('[]') }, gives: shows(/box/) }],
  'GET /v1/coordinate/node/*': [{ ask: '/v1/coordinate/node/box', takes: may('node:read box'), gives: shows(/box/) }],
  'PUT /v1/coordinate/update': [
    {
      body: { Node: 'box', Coord: { Vec: startCoordinate.vec, Error: 1, Height: 0.5 } },
      takes: may('node:write box'),
    },
  ],
  'PUT /v1/event/fire/*': [{ ask: '/v1/event/fire/deploy', takes: may('event:write deploy') }],
  'GET /v1/event/list': [{ takes: { 'event:read deploy': left('[]') }, gives: shows(/deploy/) }],
  'GET /v1/health/node/*': [
    {
      ask: '/v1/health/node/box',
      takes: { 'node:read box': left('[]'), 'service:read web': without(/"up"/) },
      gives: shows(/"up"/),
    },
  ],
  'GET /v1/health/checks/*': [{ ask: '/v1/health/checks/web', takes: instance, gives: shows(/"up"/) }],
  'GET /v1/health/state/*': [
    {
      ask: '/v1/health/state/any',
      takes: { 'node:read box': left('[]'), 'service:read web': without(/"up"/) },
      gives: shows(/"up"/),
    },
  ],
  'GET /v1/health/service/*': [{ ask: '/v1/health/service/web', takes: instance, gives: shows(/web-1/) }],
  'GET /v1/internal/ui/nodes': [
    { takes: { 'node:read box': left('[]'), 'service:read web': without(/web/) }, gives: shows(/web/) },
  ],
  'GET /v1/internal/ui/node/*': [
    {
      ask: '/v1/internal/ui/node/box',
      takes: { 'node:read box': { status: 404, body: '' }, 'service:read web': without(/web/) },
      gives: shows(/web/),
    },
  ],
  'GET /v1/internal/ui/counts': [{ takes: { 'node:read box': without(/"Nodes":[1-9]/) }, gives: shows(/"Nodes":1/) }],
  'GET /v1/internal/ui/sessions': [
    { takes: { 'session:read box': left('[]'), 'key:read lock': without(/lock"/) }, gives: shows(/"lock"/) },
  ],
  'GET /v1/internal/ui/dns': [
    { ask: '/v1/internal/ui/dns?name=web.service.consul', takes: may('agent:read n1'), gives: told(404) },
  ],
  'GET /v1/internal/ui/services': [{ takes: instance, gives: shows(/web/) }],
}

const inTransactions: readonly Expected[] = [
  reading('KV', { Verb: 'get', Key: 'app/key' }, 'key:read app/key', /app\/key/),
  reading('KV', { Verb: 'get-tree', Key: 'app/' }, 'key:read app/key', /app\/key/),
  checking(
    { Verb: 'check-session', Key: 'app/key', Session: ids.session },
    'key:read app/key',
    told(409, /session check/),
  ),
  checking({ Verb: 'check-index', Key: 'app/key', Index: 1 }, 'key:read app/key', told(409, /failed index check/)),
  checking({ Verb: 'check-not-exists', Key: 'app/new' }, 'key:write app/new'),
  ...['set', 'delete'].map(Verb => operation('KV', { Verb, Key: 'app/key' }, 'key:write app/key')),
  operation('KV', { Verb: 'lock', Key: 'app/key', Session: ids.session }, 'key:write app/key'),
  operation('KV', { Verb: 'delete-tree', Key: 'app/' }, 'key:write app/*'),
  ...['cas', 'delete-cas'].map(Verb => ({
    ...operation('KV', { Verb, Key: 'app/key', Index: 1 }, 'key:write app/key'),
    gives: told(409, /index is stale/),
  })),
  {
    ...operation('KV', { Verb: 'unlock', Key: 'app/key', Session: ids.session }, 'key:write app/key'),
    gives: told(409, /failed to unlock/),
  },
  reading('Node', { Verb: 'get', Node: { Node: 'box' } }, 'node:read box', /box/),
  operation('Node', { Verb: 'set', Node: { Node: 'box', Address: '192.0.2.3' } }, 'node:write box'),
  operation('Node', { Verb: 'delete', Node: { Node: 'box' } }, 'node:write box'),
  operation('Node', { Verb: 'set', Node: { ...nodeMeta, Node: 'new' } }, 'node:write new', 'node:write box'),
  operation('Node', { Verb: 'set', Node: { Node: 'new', ID: secondNode, Address: '192.0.2.3' } }, 'node:write new'),
  reading('Service', { Verb: 'get', Node: 'box', Service: { ID: 'web-1' } }, 'service:read web', /web/),
  operation('Service', { Verb: 'set', Node: 'box', Service: service('new') }, 'service:write new'),
  operation(
    'Service',
    { Verb: 'set', Node: 'box', Service: service('new', 'web-1') },
    'service:write new',
    'service:write web',
  ),
  operation('Service', { Verb: 'delete', Node: 'box', Service: { ID: 'web-1' } }, 'service:write web'),
  reading('Check', { Verb: 'get', Check: { Node: 'box', CheckID: 'up' } }, 'service:read web', /"up"/),
  reading('Check', { Verb: 'get', Check: { Node: 'box', CheckID: 'disk' } }, 'node:read box', /"disk"/),
  operation('Check', { Verb: 'set', Check: { Node: 'box', Name: 'new', ServiceID: 'web-1' } }, 'service:write web'),
  operation('Check', { Verb: 'set', Check: { Node: 'box', Name: 'new' } }, 'node:write box'),
  operation('Check', { Verb: 'set', Check: { Node: 'box', Name: 'up' } }, 'node:write box', 'service:write web'),
  operation(
    'Check',
    { Verb: 'delete', Check: { Node: 'box', CheckID: 'up', ServiceID: 'web-1' } },
    'service:write web',
  ),
]

const ofKeys: Readonly<Record<string, readonly Expected[]>> = {
  'GET /v1/kv/*': [
    { ask: '/v1/kv/app/key', takes: may('key:read app/key') },
    { ask: '/v1/kv/app/absent', takes: may('key:read app/absent'), gives: told(404) },
    { ask: '/v1/kv/app/?recurse', takes: { 'key:read app/key': { status: 404, body: '' } }, gives: shows(/app\/key/) },
    { ask: '/v1/kv/app/?keys', takes: { 'key:read app/key': left('[]') }, gives: shows(/app\/key/) },
  ],
  'PUT /v1/kv/*': [
    { ask: '/v1/kv/app/key', body: 'x', takes: may('key:write app/key') },
    { ask: `/v1/kv/app/key?acquire=${ids.session}`, body: 'x', takes: may('key:write app/key') },
  ],
  'DELETE /v1/kv/*': [
    { ask: '/v1/kv/app/key', takes: may('key:write app/key') },
    { ask: '/v1/kv/app/?recurse', takes: may('key:write app/*') },
  ],
  'PUT /v1/txn': inTransactions,
  'PUT /v1/session/create': [{ body: { Node: 'box', Checks: [] }, takes: may('session:write box') }],
  'PUT /v1/session/destroy/*': [{ ask: `/v1/session/destroy/${ids.session}`, takes: may('session:write box') }],
  'PUT /v1/session/renew/*': [{ ask: `/v1/session/renew/${ids.session}`, takes: may('session:write box') }],
  'GET /v1/session/info/*': [
    { ask: `/v1/session/info/${ids.session}`, takes: { 'session:read box': left('[]') }, gives: shows(/box/) },
  ],
  'GET /v1/session/node/*': [
    { ask: '/v1/session/node/box', takes: { 'session:read box': left('[]') }, gives: shows(/box/) },
  ],
  'GET /v1/session/list': [{ takes: { 'session:read box': left('[]') }, gives: shows(/box/) }],
  'GET /v1/query': [
    { takes: { 'query:read geo|acl:write': without(/geo/) }, gives: shows(/geo/) },
    { takes: { 'acl:write': without(new RegExp(ids.unnamedQuery)) }, gives: shows(new RegExp(ids.unnamedQuery)) },
  ],
  'POST /v1/query': [
    { body: { Name: 'new', Service: { Service: 'web' } }, takes: may('query:write new') },
    {
      body: { Name: '', Template: { Type: 'name_prefix_match' }, Service: { Service: 'web' } },
      takes: may('query:write '),
    },
    { body: { Session: ids.session, Service: { Service: 'web' } }, takes: 'anybody' },
  ],
  'GET /v1/query/*': [
    { ask: `/v1/query/${ids.query}`, takes: may('query:read geo|acl:write'), gives: shows(/geo/) },
    { ask: `/v1/query/${ids.unnamedQuery}`, takes: 'anybody' },
  ],
  'PUT /v1/query/*': [
    {
      ask: `/v1/query/${ids.query}`,
      body: { Name: 'new', Service: { Service: 'web' } },
      takes: may('query:write geo', 'query:write new'),
    },
  ],
  'DELETE /v1/query/*': [
    { ask: `/v1/query/${ids.query}`, takes: may('query:write geo') },
    { ask: `/v1/query/${ids.unnamedQuery}`, takes: 'anybody' },
  ],
  'GET /v1/query/*/execute': [
    {
      ask: '/v1/query/geo/execute',
      takes: { 'node:read box': shows(/"Nodes":\[\]/), 'service:read web': shows(/"Nodes":\[\]/) },
      gives: shows(/web-1/),
    },
  ],
  'GET /v1/query/*/explain': [
    { ask: '/v1/query/geo/explain', takes: may('query:read geo|acl:write'), gives: shows(/geo/) },
    { ask: `/v1/query/${ids.unnamedQuery}/explain`, takes: may('acl:write') },
  ],
}

const ofOperators: Readonly<Record<string, readonly Expected[]>> = {
  'GET /': [{ takes: 'nothing' }],
  'HEAD /': [{ takes: 'nothing' }],
  'GET /v1/status/leader': [{ takes: 'nothing' }],
  'GET /v1/status/peers': [{ takes: 'nothing' }],
  'GET /v1/snapshot': [{ takes: may('acl:write') }],
  'PUT /v1/snapshot': [{ body: 'no archive', takes: may('acl:write'), gives: told(500) }],
  'GET /v1/operator/raft/configuration': [{ takes: may('operator:read') }],
  'DELETE /v1/operator/raft/peer': [{ takes: may('operator:write'), gives: told(400) }],
  'POST /v1/operator/raft/transfer-leader': [{ takes: may('operator:write') }],
  'PUT /v1/operator/raft/transfer-leader': [{ takes: may('operator:write') }],
  'GET /v1/operator/autopilot/configuration': [{ takes: autopilot('read') }],
  'PUT /v1/operator/autopilot/configuration': [{ body: {}, takes: autopilot('write') }],
  'GET /v1/operator/autopilot/health': [{ takes: autopilot('read') }],
  'GET /v1/operator/autopilot/state': [{ takes: autopilot('read') }],
  'GET /v1/operator/keyring': [{ takes: keyringRead, gives: noKeyring }],
  'POST /v1/operator/keyring': [keyringWrite],
  'PUT /v1/operator/keyring': [keyringWrite],
  'DELETE /v1/operator/keyring': [keyringWrite],
  'GET /v1/operator/usage': [{ takes: may('operator:read') }],
  'GET /debug/pprof/profile': [noProfile],
  'GET /debug/pprof/heap': [noProfile],
  'GET /debug/pprof/trace': [noProfile],
  'GET /debug/pprof/goroutine': [noProfile],
  'HEAD /debug/pprof/profile': [noProfile],
  'HEAD /debug/pprof/heap': [noProfile],
  'HEAD /debug/pprof/trace': [noProfile],
  'HEAD /debug/pprof/goroutine': [noProfile],
}

const onAcl = (ask: string, body?: unknown, right = 'acl:write'): readonly Expected[] => [
  { ask: `/v1/acl/${ask}`, ...(body !== undefined && { body }), takes: may(right) },
]
const seen = (ask: string): readonly Expected[] => onAcl(ask, undefined, 'acl:read')

const ofAccessControl: Readonly<Record<string, readonly Expected[]>> = {
  'PUT /v1/acl/bootstrap': [{ takes: 'nothing', gives: told(403, /ACL bootstrap no longer allowed/) }],
  'GET /v1/acl/replication': [{ takes: 'nothing' }],
  'GET /v1/internal/acl/rights': [{ takes: 'anybody' }],
  'GET /v1/internal/acl/copies/policies': [aclRead],
  'GET /v1/internal/acl/copies/roles': [aclRead],
  'GET /v1/internal/acl/copies/tokens': [{ takes: may('acl:write') }],
  'POST /v1/acl/login': [
    { body: { AuthMethod: 'x' }, takes: 'nothing', gives: told(403, /auth method "x" not found/) },
  ],
  // Only a token from a login can log out.
  'POST /v1/acl/logout': [{ takes: 'a token', gives: denied }],
  'GET /v1/acl/token/self': [{ takes: 'a token' }],
  'POST /v1/internal/acl/authorize': [{ body: [], takes: 'anybody' }],
  'GET /v1/acl/explain': [
    { ask: '/v1/acl/explain?resource=key&segment=a&access=read', takes: 'anybody' },
    {
      ask: `/v1/acl/explain?resource=key&segment=a&access=read&accessor=${ids.token}`,
      takes: may('acl:read'),
    },
  ],
  'GET /v1/acl/tokens': [aclRead],
  'PUT /v1/acl/token': onAcl('token', {}),
  'GET /v1/acl/token/*': seen(`token/${ids.token}`),
  'PUT /v1/acl/token/*': onAcl(`token/${ids.token}`, {}),
  'DELETE /v1/acl/token/*': onAcl(`token/${ids.token}`),
  'PUT /v1/acl/token/*/clone': onAcl(`token/${ids.token}/clone`, {}),
  'GET /v1/acl/policies': [aclRead],
  'PUT /v1/acl/policy': onAcl('policy', rules),
  'GET /v1/acl/policy/*': seen(`policy/${ids.policy}`),
  'PUT /v1/acl/policy/*': onAcl(`policy/${ids.policy}`, rules),
  'DELETE /v1/acl/policy/*': onAcl(`policy/${ids.policy}`),
  'GET /v1/acl/policy/name/*': seen('policy/name/ops'),
  'GET /v1/acl/roles': [aclRead],
  'PUT /v1/acl/role': onAcl('role', { Name: 'new' }),
  'GET /v1/acl/role/*': seen(`role/${ids.role}`),
  'PUT /v1/acl/role/*': onAcl(`role/${ids.role}`, { Name: 'new' }),
  'DELETE /v1/acl/role/*': onAcl(`role/${ids.role}`),
  'GET /v1/acl/role/name/*': seen('role/name/crew'),
  'GET /v1/acl/auth-methods': [aclRead],
  'PUT /v1/acl/auth-method': [{ body: { Name: 'new', Type: 'x' }, takes: may('acl:write'), gives: told(500) }],
  'GET /v1/acl/auth-method/*': seen('auth-method/door'),
  'PUT /v1/acl/auth-method/*': [
    { ask: '/v1/acl/auth-method/door', body: { Name: 'door', Type: 'x' }, takes: may('acl:write'), gives: told(500) },
  ],
  'DELETE /v1/acl/auth-method/*': onAcl('auth-method/door'),
  'GET /v1/acl/binding-rules': [aclRead],
  'PUT /v1/acl/binding-rule': onAcl('binding-rule', { AuthMethod: 'door', BindType: 'service', BindName: 'web' }),
  'GET /v1/acl/binding-rule/*': seen(`binding-rule/${ids.bindingRule}`),
  'PUT /v1/acl/binding-rule/*': onAcl(`binding-rule/${ids.bindingRule}`, { BindType: 'service', BindName: 'api' }),
  'DELETE /v1/acl/binding-rule/*': onAcl(`binding-rule/${ids.bindingRule}`),
  'GET /v1/acl/templated-policies': [aclRead],
  'GET /v1/acl/templated-policy/name/*': seen('templated-policy/name/builtin/service'),
  'POST /v1/acl/templated-policy/preview/*': onAcl(
    'templated-policy/preview/builtin/node',
    { Name: 'box' },
    'acl:read',
  ),
  'PUT /v1/acl/create': onAcl('create', { Name: 'new' }),
  'PUT /v1/acl/update': onAcl('update', { ID: 'old', Name: 'new' }),
  'PUT /v1/acl/clone/*': onAcl('clone/old'),
  'PUT /v1/acl/destroy/*': onAcl('destroy/old'),
  // The ID in the path is the secret.
  'GET /v1/acl/info/*': [{ ask: '/v1/acl/info/old', takes: 'nothing', gives: shows(/"old"/) }],
  'GET /v1/acl/list': onAcl('list'),
  'GET /v1/acl/missing': seen('missing'),
  'POST /v1/acl/rules/translate': onAcl('rules/translate', 'key "a" { policy = "read" }', 'acl:read'),
  'GET /v1/acl/rules/translate/*': seen(`rules/translate/${ids.legacy}`),
}

/** The required permissions of every operation, based on Consul's. */
export const expected: Readonly<Record<string, readonly Expected[]>> = {
  ...ofAgent,
  ...ofCatalog,
  ...ofKeys,
  ...ofOperators,
  ...ofAccessControl,
}
