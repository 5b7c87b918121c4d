import { startCoordinate } from '../../../src/model/catalog/coordinate.js'
import { ids } from './world.js'
import { ofAccessControl } from './expected-acl.js'
import { filteredTo, may, mayWrite, replyWith, shows, without } from './expected-replies.js'
import type { Expected, ExpectedAccess, ExpectedReply } from './expected-types.js'

export type { Expected, ExpectedReply }

const noOperation: ExpectedReply = {
  status: 409,
  body: '{"Results":null,"Errors":[{"OpIndex":0,"What":"Permission denied"}]}',
}
const operation = (kind: string, input: object, ...permissions: readonly string[]): Expected => ({
  body: [{ [kind]: input }],
  requires: Object.fromEntries(permissions.map(permission => [permission, noOperation])),
})
/** A read-only transaction, whose response also has query metadata. */
const checking = (input: object, permission: string, whenAllowed?: ExpectedReply): Expected => ({
  body: [{ KV: input }],
  requires: { [permission]: replyWith(409, /^{"Results":null,"Errors":\[{"OpIndex":0,"What":"Permission denied"}\],/) },
  ...(whenAllowed && { whenAllowed }),
})
const reading = (kind: string, input: object, permission: string, body: RegExp): Expected => ({
  body: [{ [kind]: input }],
  requires: { [permission]: shows(/"Results":\[\]/) },
  whenAllowed: shows(body),
})

const nodeMeta = { Node: 'box', ID: ids.node, Address: '192.0.2.1' }
const secondNode = 'd00d0000-0000-4000-8000-000000000001'
const service = (name: string, id = name): object => ({ Service: name, ID: id })
const autopilot = (access: string): ExpectedAccess => ({
  [`operator:${access}`]: { status: 403, body: `Permission denied: Missing operator:${access} permissions` },
})
const keyringRead: ExpectedAccess = { 'keyring:read': { status: 500, body: 'Reading keyring denied by ACLs' } }
const noKeyring = replyWith(500, /^Keyring is empty/)
const keyringWrite: Expected = {
  body: { Key: 'x' },
  requires: { 'keyring:write': { status: 500, body: 'Modifying keyring denied due to ACLs' } },
  whenAllowed: noKeyring,
}
const instance: ExpectedAccess = { 'node:read box': filteredTo('[]'), 'service:read web': filteredTo('[]') }
const noProfile: Expected = { requires: may('operator:read'), whenAllowed: replyWith(404) }

const ofAgent: Readonly<Record<string, readonly Expected[]>> = {
  'GET /v1/agent/self': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/members': [{ requires: { 'node:read n1': filteredTo('[]') }, whenAllowed: shows(/n1/) }],
  'GET /v1/agent/host': [{ requires: may('operator:read') }],
  'GET /v1/agent/version': [{ requires: 'nothing' }],
  'GET /v1/agent/ready': [{ requires: 'nothing' }],
  'GET /v1/agent/services': [{ requires: { 'service:read api': filteredTo('{}') }, whenAllowed: shows(/api-1/) }],
  'PUT /v1/agent/service/register': [
    { body: { ID: 'api-1', Name: 'api' }, requires: mayWrite('service:write api') },
    { body: { ID: 'api-1', Name: 'other' }, requires: mayWrite('service:write other', 'service:write api') },
    {
      body: { Name: 'other', Check: { CheckID: 'beat', TTL: '1s' } },
      requires: mayWrite('service:write other', 'service:write api'),
    },
    {
      body: { Name: 'other', Checks: [{ CheckID: 'ssd', TTL: '1s' }] },
      requires: mayWrite('service:write other', 'node:write n1'),
    },
    // An alias check reveals the output of its target.
    {
      body: { Name: 'other', Check: { AliasService: 'api-1' } },
      requires: { ...mayWrite('service:write other'), ...may('service:read api') },
    },
    { body: { ID: 'new', Name: 'new', Check: { AliasService: 'new' } }, requires: mayWrite('service:write new') },
  ],
  'PUT /v1/agent/service/deregister/*': [
    { target: '/v1/agent/service/deregister/api-1', requires: mayWrite('service:write api') },
  ],
  'PUT /v1/agent/service/maintenance/*': [
    { target: '/v1/agent/service/maintenance/api-1?enable=true', requires: mayWrite('service:write api') },
  ],
  'GET /v1/agent/service/*': [{ target: '/v1/agent/service/api-1', requires: may('service:read api') }],
  'GET /v1/agent/checks': [
    { requires: { 'service:read api': without(/beat/) }, whenAllowed: shows(/beat/) },
    { requires: { 'node:read n1': without(/ssd/) }, whenAllowed: shows(/ssd/) },
  ],
  'GET /v1/agent/overrides': [{ requires: 'anybody' }],
  'GET /v1/agent/advisory-checks': [{ requires: 'anybody' }],
  'GET /v1/agent/export': [{ requires: may('agent:write n1', 'service:read *') }],
  'GET /v1/agent/sync': [{ requires: 'anybody' }],
  'GET /v1/agent/local-credential': [{ requires: 'nothing' }],
  'PUT /v1/agent/check/register': [
    { body: { Name: 'new', ServiceID: 'api-1', TTL: '1s' }, requires: mayWrite('service:write api') },
    { body: { Name: 'new', TTL: '1s' }, requires: mayWrite('node:write n1') },
    { body: { Name: 'beat', TTL: '1s' }, requires: mayWrite('node:write n1', 'service:write api') },
    {
      body: { Name: 'new', ServiceID: 'api-1', AliasNode: 'BOX', AliasService: 'web-1' },
      requires: { ...mayWrite('service:write api'), ...may('node:read box', 'service:read web') },
    },
  ],
  'PUT /v1/agent/check/deregister/*': [
    { target: '/v1/agent/check/deregister/beat', requires: mayWrite('service:write api') },
    { target: '/v1/agent/check/deregister/ssd', requires: mayWrite('node:write n1') },
  ],
  'PUT /v1/agent/maintenance': [{ target: '/v1/agent/maintenance?enable=true', requires: may('node:write n1') }],
  'PUT /v1/agent/end-maintenance': [
    { requires: may('node:write n1') },
    { target: '/v1/agent/end-maintenance?service=api-1', requires: mayWrite('service:write api') },
  ],
  'PUT /v1/agent/check/pass/*': [{ target: '/v1/agent/check/pass/beat', requires: mayWrite('service:write api') }],
  'PUT /v1/agent/check/warn/*': [{ target: '/v1/agent/check/warn/ssd', requires: mayWrite('node:write n1') }],
  'PUT /v1/agent/check/fail/*': [{ target: '/v1/agent/check/fail/beat', requires: mayWrite('service:write api') }],
  'PUT /v1/agent/check/update/*': [
    { target: '/v1/agent/check/update/beat', body: { Status: 'passing' }, requires: mayWrite('service:write api') },
  ],
  'GET /v1/agent/health/service/id/*': [
    { target: '/v1/agent/health/service/id/api-1', requires: may('service:read api') },
  ],
  'GET /v1/agent/health/service/name/*': [
    { target: '/v1/agent/health/service/name/api', requires: may('service:read api') },
  ],
  'PUT /v1/agent/join/*': [{ target: '/v1/agent/join/192.0.2.9', requires: may('agent:write n1') }],
  'PUT /v1/agent/stop': [{ requires: may('agent:write n1') }],
  'PUT /v1/agent/leave': [{ requires: may('agent:write n1') }],
  'PUT /v1/agent/enroll': [{ body: { Token: 'x' }, requires: may('agent:write n1') }],
  'PUT /v1/agent/force-leave/*': [{ target: '/v1/agent/force-leave/box', requires: may('operator:write') }],
  'PUT /v1/agent/reload': [{ requires: may('agent:write n1') }],
  'GET /v1/agent/init': [{ requires: may('agent:write n1'), whenAllowed: replyWith(409) }],
  'PUT /v1/agent/init': [{ requires: may('agent:write n1'), whenAllowed: replyWith(409) }],
  'GET /v1/agent/plan': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/templates': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/dns': [{ requires: may('agent:read n1') }],
  // test/cli/explain-verdicts.test.ts covers its filtering.
  'GET /v1/agent/dns/verdict': [
    { target: '/v1/agent/dns/verdict?name=web', requires: 'anybody', whenAllowed: replyWith(404) },
  ],
  // test/client/destinations.test.ts covers its filtering.
  'GET /v1/agent/dns/destinations/*': [
    { target: '/v1/agent/dns/destinations/web', requires: 'anybody', whenAllowed: replyWith(404) },
  ],
  'GET /v1/agent/problems': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/sources': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/config': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/config/file': [{ requires: may('agent:read n1'), whenAllowed: replyWith(404) }],
  'GET /v1/agent/config/settings': [{ requires: may('agent:read n1') }],
  // Each watched request is authorized separately; see stream.test.ts.
  'GET /v1/agent/stream': [{ requires: 'nothing', whenAllowed: replyWith(400) }],
  'GET /v1/agent/check/history/*': [
    { target: '/v1/agent/check/history/beat', requires: may('service:read api') },
    { target: '/v1/agent/check/history/ssd', requires: may('node:read n1') },
  ],
  'PUT /v1/agent/token/*': [
    { target: '/v1/agent/token/default', body: { Token: '' }, requires: may('agent:write n1') },
  ],
  // A valid request would stream forever.
  'GET /v1/agent/monitor': [
    { target: '/v1/agent/monitor?loglevel=x', requires: may('agent:read n1'), whenAllowed: replyWith(400) },
  ],
  'GET /v1/agent/metrics': [{ requires: may('agent:read n1') }],
  'GET /v1/agent/metrics/stream': [
    {
      target: '/v1/agent/metrics/stream?format=prometheus',
      requires: may('agent:read n1'),
      whenAllowed: replyWith(400),
    },
  ],
  'GET /metrics': [{ requires: may('agent:read n1') }],
}

const ofCatalog: Readonly<Record<string, readonly Expected[]>> = {
  'GET /v1/catalog/datacenters': [{ requires: 'nothing' }],
  'GET /v1/catalog/nodes': [{ requires: { 'node:read box': filteredTo('[]') }, whenAllowed: shows(/box/) }],
  'GET /v1/catalog/services': [{ requires: { 'service:read web': filteredTo('{}') }, whenAllowed: shows(/web/) }],
  'GET /v1/catalog/service/*': [{ target: '/v1/catalog/service/web', requires: instance, whenAllowed: shows(/web-1/) }],
  'GET /v1/catalog/node/*': [
    {
      target: '/v1/catalog/node/box',
      requires: { 'node:read box': filteredTo('null'), 'service:read web': without(/web/) },
      whenAllowed: shows(/web-1/),
    },
  ],
  'GET /v1/catalog/node-services/*': [
    {
      target: '/v1/catalog/node-services/box',
      requires: { 'node:read box': filteredTo('{"Node":null,"Services":null}'), 'service:read web': without(/web/) },
      whenAllowed: shows(/web-1/),
    },
  ],
  'PUT /v1/catalog/register': [
    { body: { Node: 'new', Address: '192.0.2.2' }, requires: may('node:write new') },
    { body: { ...nodeMeta, Address: '192.0.2.2' }, requires: may('node:write box') },
    { body: { ...nodeMeta, Service: service('new') }, requires: may('service:write new') },
    {
      body: { ...nodeMeta, Service: service('new', 'web-1') },
      requires: may('service:write new', 'service:write web'),
    },
    { body: { ...nodeMeta, Check: { Name: 'new', ServiceID: 'web-1' } }, requires: may('service:write web') },
    { body: { ...nodeMeta, Check: { Name: 'new' } }, requires: may('node:write box') },
    { body: { ...nodeMeta, Check: { Name: 'up' } }, requires: may('node:write box', 'service:write web') },
    // The ID selects the node, so this renames it and removes its entries.
    { body: { ...nodeMeta, Node: 'new' }, requires: may('node:write new', 'node:write box') },
  ],
  'PUT /v1/catalog/deregister': [
    { body: { Node: 'box' }, requires: may('node:write box') },
    ...['service:write web|node:write box', 'node:write box|service:write web'].flatMap(either => [
      { body: { Node: 'box', ServiceID: 'web-1' }, requires: may(either) },
      { body: { Node: 'box', CheckID: 'up' }, requires: may(either) },
    ]),
    { body: { Node: 'box', CheckID: 'disk' }, requires: may('node:write box') },
  ],
  'GET /v1/coordinate/datacenters': [{ requires: 'nothing' }],
  'GET /v1/coordinate/nodes': [{ requires: { 'node:read box': filteredTo('[]') }, whenAllowed: shows(/box/) }],
  'GET /v1/coordinate/node/*': [
    { target: '/v1/coordinate/node/box', requires: may('node:read box'), whenAllowed: shows(/box/) },
  ],
  'PUT /v1/coordinate/update': [
    {
      body: { Node: 'box', Coord: { Vec: startCoordinate.vec, Error: 1, Height: 0.5 } },
      requires: may('node:write box'),
    },
  ],
  'PUT /v1/event/fire/*': [{ target: '/v1/event/fire/deploy', requires: may('event:write deploy') }],
  'GET /v1/event/list': [{ requires: { 'event:read deploy': filteredTo('[]') }, whenAllowed: shows(/deploy/) }],
  'GET /v1/health/node/*': [
    {
      target: '/v1/health/node/box',
      requires: { 'node:read box': filteredTo('[]'), 'service:read web': without(/"up"/) },
      whenAllowed: shows(/"up"/),
    },
  ],
  'GET /v1/health/checks/*': [{ target: '/v1/health/checks/web', requires: instance, whenAllowed: shows(/"up"/) }],
  'GET /v1/health/state/*': [
    {
      target: '/v1/health/state/any',
      requires: { 'node:read box': filteredTo('[]'), 'service:read web': without(/"up"/) },
      whenAllowed: shows(/"up"/),
    },
  ],
  'GET /v1/health/service/*': [{ target: '/v1/health/service/web', requires: instance, whenAllowed: shows(/web-1/) }],
  'GET /v1/internal/ui/nodes': [
    { requires: { 'node:read box': filteredTo('[]'), 'service:read web': without(/web/) }, whenAllowed: shows(/web/) },
  ],
  'GET /v1/internal/ui/node/*': [
    {
      target: '/v1/internal/ui/node/box',
      requires: { 'node:read box': { status: 404, body: '' }, 'service:read web': without(/web/) },
      whenAllowed: shows(/web/),
    },
  ],
  'GET /v1/internal/ui/counts': [
    { requires: { 'node:read box': without(/"Nodes":[1-9]/) }, whenAllowed: shows(/"Nodes":1/) },
  ],
  'GET /v1/internal/ui/sessions': [
    {
      requires: { 'session:read box': filteredTo('[]'), 'key:read lock': without(/lock"/) },
      whenAllowed: shows(/"lock"/),
    },
  ],
  'GET /v1/internal/ui/dns': [
    {
      target: '/v1/internal/ui/dns?name=web.service.consul',
      requires: may('agent:read n1'),
      whenAllowed: replyWith(404),
    },
  ],
  'GET /v1/internal/ui/services': [{ requires: instance, whenAllowed: shows(/web/) }],
}

const inTransactions: readonly Expected[] = [
  reading('KV', { Verb: 'get', Key: 'app/key' }, 'key:read app/key', /app\/key/),
  reading('KV', { Verb: 'get-tree', Key: 'app/' }, 'key:read app/key', /app\/key/),
  checking(
    { Verb: 'check-session', Key: 'app/key', Session: ids.session },
    'key:read app/key',
    replyWith(409, /session check/),
  ),
  checking({ Verb: 'check-index', Key: 'app/key', Index: 1 }, 'key:read app/key', replyWith(409, /failed index check/)),
  checking({ Verb: 'check-not-exists', Key: 'app/new' }, 'key:write app/new'),
  ...['set', 'delete'].map(Verb => operation('KV', { Verb, Key: 'app/key' }, 'key:write app/key')),
  operation('KV', { Verb: 'lock', Key: 'app/key', Session: ids.session }, 'key:write app/key'),
  operation('KV', { Verb: 'delete-tree', Key: 'app/' }, 'key:write app/*'),
  ...['cas', 'delete-cas'].map(Verb => ({
    ...operation('KV', { Verb, Key: 'app/key', Index: 1 }, 'key:write app/key'),
    whenAllowed: replyWith(409, /index is stale/),
  })),
  {
    ...operation('KV', { Verb: 'unlock', Key: 'app/key', Session: ids.session }, 'key:write app/key'),
    whenAllowed: replyWith(409, /failed to unlock/),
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
    { target: '/v1/kv/app/key', requires: may('key:read app/key') },
    { target: '/v1/kv/app/absent', requires: may('key:read app/absent'), whenAllowed: replyWith(404) },
    {
      target: '/v1/kv/app/?recurse',
      requires: { 'key:read app/key': { status: 404, body: '' } },
      whenAllowed: shows(/app\/key/),
    },
    { target: '/v1/kv/app/?keys', requires: { 'key:read app/key': filteredTo('[]') }, whenAllowed: shows(/app\/key/) },
  ],
  'GET /v1/declared/problems': [{ target: '/v1/declared/problems?type=node&name=box', requires: 'anybody' }],
  'GET /v1/declared/*': [
    { target: '/v1/declared/key?id=declared/key', requires: may('key:read declared/key'), whenAllowed: shows(/conf/) },
    { target: '/v1/declared/key', requires: { 'key:read declared/key': without(/conf/) }, whenAllowed: shows(/conf/) },
  ],
  'PUT /v1/kv/*': [
    { target: '/v1/kv/app/key', body: 'x', requires: may('key:write app/key') },
    { target: `/v1/kv/app/key?acquire=${ids.session}`, body: 'x', requires: may('key:write app/key') },
  ],
  'DELETE /v1/kv/*': [
    { target: '/v1/kv/app/key', requires: may('key:write app/key') },
    { target: '/v1/kv/app/?recurse', requires: may('key:write app/*') },
  ],
  'PUT /v1/txn': inTransactions,
  'PUT /v1/session/create': [{ body: { Node: 'box', Checks: [] }, requires: may('session:write box') }],
  'PUT /v1/session/destroy/*': [{ target: `/v1/session/destroy/${ids.session}`, requires: may('session:write box') }],
  'PUT /v1/session/renew/*': [{ target: `/v1/session/renew/${ids.session}`, requires: may('session:write box') }],
  'GET /v1/session/info/*': [
    {
      target: `/v1/session/info/${ids.session}`,
      requires: { 'session:read box': filteredTo('[]') },
      whenAllowed: shows(/box/),
    },
  ],
  'GET /v1/session/node/*': [
    { target: '/v1/session/node/box', requires: { 'session:read box': filteredTo('[]') }, whenAllowed: shows(/box/) },
  ],
  'GET /v1/session/list': [{ requires: { 'session:read box': filteredTo('[]') }, whenAllowed: shows(/box/) }],
  'GET /v1/query': [
    { requires: { 'query:read geo|acl:write': without(/geo/) }, whenAllowed: shows(/geo/) },
    {
      requires: { 'acl:write': without(new RegExp(ids.unnamedQuery)) },
      whenAllowed: shows(new RegExp(ids.unnamedQuery)),
    },
  ],
  'POST /v1/query': [
    { body: { Name: 'new', Service: { Service: 'web' } }, requires: may('query:write new') },
    {
      body: { Name: '', Template: { Type: 'name_prefix_match' }, Service: { Service: 'web' } },
      requires: may('query:write '),
    },
    { body: { Session: ids.session, Service: { Service: 'web' } }, requires: 'anybody' },
  ],
  'GET /v1/query/*': [
    { target: `/v1/query/${ids.query}`, requires: may('query:read geo|acl:write'), whenAllowed: shows(/geo/) },
    { target: `/v1/query/${ids.unnamedQuery}`, requires: 'anybody' },
  ],
  'PUT /v1/query/*': [
    {
      target: `/v1/query/${ids.query}`,
      body: { Name: 'new', Service: { Service: 'web' } },
      requires: may('query:write geo', 'query:write new'),
    },
  ],
  'DELETE /v1/query/*': [
    { target: `/v1/query/${ids.query}`, requires: may('query:write geo') },
    { target: `/v1/query/${ids.unnamedQuery}`, requires: 'anybody' },
  ],
  'GET /v1/query/*/execute': [
    {
      target: '/v1/query/geo/execute',
      requires: { 'node:read box': shows(/"Nodes":\[\]/), 'service:read web': shows(/"Nodes":\[\]/) },
      whenAllowed: shows(/web-1/),
    },
  ],
  'GET /v1/query/*/explain': [
    { target: '/v1/query/geo/explain', requires: may('query:read geo|acl:write'), whenAllowed: shows(/geo/) },
    { target: `/v1/query/${ids.unnamedQuery}/explain`, requires: may('acl:write') },
  ],
}

const ofOperators: Readonly<Record<string, readonly Expected[]>> = {
  'GET /': [{ requires: 'nothing' }],
  'HEAD /': [{ requires: 'nothing' }],
  'GET /v1/status/fleet': [{ requires: 'anybody' }],
  'GET /v1/status/leader': [{ requires: 'nothing' }],
  'GET /v1/status/manifest/*': [
    {
      target: '/v1/status/manifest/n1',
      requires: may('agent:read n1', 'key:write muster/deploy/.lock'),
      whenAllowed: replyWith(503),
    },
  ],
  'GET /v1/status/peers': [{ requires: 'nothing' }],
  'GET /v1/snapshot': [{ requires: may('acl:write') }],
  'PUT /v1/snapshot': [{ body: 'no archive', requires: may('acl:write'), whenAllowed: replyWith(500) }],
  'DELETE /v1/operator/machine/*': [
    { target: '/v1/operator/machine/gone', requires: may('operator:write', 'acl:write'), whenAllowed: replyWith(404) },
  ],
  'GET /v1/changes': [{ requires: 'anybody' }, { target: '/v1/changes?accessor=0', requires: may('acl:read') }],
  'GET /v1/operator/mirror': [{ requires: 'anybody' }],
  'GET /v1/operator/imports': [{ requires: may('acl:write') }],
  'PUT /v1/operator/imports': [{ body: {}, requires: may('acl:write') }],
  'GET /v1/operator/raft/configuration': [{ requires: may('operator:read') }],
  'DELETE /v1/operator/raft/peer': [{ requires: may('operator:write'), whenAllowed: replyWith(400) }],
  'POST /v1/operator/raft/transfer-leader': [{ requires: may('operator:write') }],
  'PUT /v1/operator/raft/transfer-leader': [{ requires: may('operator:write') }],
  'GET /v1/operator/autopilot/configuration': [{ requires: autopilot('read') }],
  'PUT /v1/operator/autopilot/configuration': [{ body: {}, requires: autopilot('write') }],
  'GET /v1/operator/autopilot/health': [{ requires: autopilot('read') }],
  'GET /v1/operator/autopilot/state': [{ requires: autopilot('read') }],
  'GET /v1/operator/keyring': [{ requires: keyringRead, whenAllowed: noKeyring }],
  'POST /v1/operator/keyring': [keyringWrite],
  'PUT /v1/operator/keyring': [keyringWrite],
  'DELETE /v1/operator/keyring': [keyringWrite],
  'GET /v1/operator/usage': [{ requires: may('operator:read') }],
  'GET /debug/pprof/profile': [noProfile],
  'GET /debug/pprof/heap': [noProfile],
  'GET /debug/pprof/trace': [noProfile],
  'GET /debug/pprof/goroutine': [noProfile],
  'HEAD /debug/pprof/profile': [noProfile],
  'HEAD /debug/pprof/heap': [noProfile],
  'HEAD /debug/pprof/trace': [noProfile],
  'HEAD /debug/pprof/goroutine': [noProfile],
}

/** The required permissions of every operation, based on Consul's. */
export const expected: Readonly<Record<string, readonly Expected[]>> = {
  ...ofAgent,
  ...ofCatalog,
  ...ofKeys,
  ...ofOperators,
  ...ofAccessControl,
}
