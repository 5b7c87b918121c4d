import t from 'tap'
import {
  requireAliasTargetRead,
  requireCheckWrite,
  requireServiceWriteById,
} from '../../src/agent/entry-permissions.js'
import { register } from '../../src/catalog/index.js'
import { checkFromApi, serviceFromApi } from '../../src/config/index.js'
import { openCatalog } from '../catalog/samples.js'
import { callerAllowed } from '../support/caller.js'
import { startWorld } from '../http/access/world.js'

const agent = {
  services: () => new Map([['id1', { definition: { name: 'web' } }]]),
  checks: () => new Map(['web-up', 'other'].map(id => [id, { serviceId: 'id1' }])),
} as never

t.test('an alias check requires read permission on its target node or service, or on all if it is unknown', async t => {
  const { catalog } = await openCatalog(t)
  await catalog.execute(register({ node: 'n2', address: '192.0.2.2', service: { id: 'id2', name: 'db' } }))
  for (const [node, service, ...permissions] of [
    ['', '', 'node:read:n1'],
    ['N1', '', 'node:read:n1'],
    ['', 'id1', 'service:read:web'],
    ['', 'absent', 'service:read:*'],
    ['n2', '', 'node:read:n2'],
    ['n2', 'id2', 'node:read:n2', 'service:read:db'],
    ['n2', 'absent', 'node:read:n2', 'service:read:*'],
    ['absent', '', 'node:read:*'],
  ] as const) {
    const authorize = (granted: readonly string[]) => () => {
      requireAliasTargetRead(callerAllowed(...granted), { kind: { type: 'alias', node, service } } as never, {
        agent,
        catalog,
        nodeName: 'n1',
      })
    }
    t.doesNotThrow(authorize(permissions), `${node}/${service}`)
    for (const lacking of permissions)
      t.throws(authorize(permissions.map(one => (one === lacking ? one.replace(/[^:]+$/, 'absent') : one))), {
        code: 'ACL_DENIED',
      })
  }
})

t.test(
  "the ACL denial for writing a check names its service only if the token or the check's ID reveals it",
  async t => {
    const write =
      (id: string, ...permissions: string[]) =>
      () => {
        requireCheckWrite(callerAllowed(...permissions), agent, 'n1', id)
      }
    t.throws(write('other'), { message: /service:write$/ })
    t.throws(write('other', 'service:read:web'), { message: /service:write on web$/ })
    t.throws(write('web-up'), { message: /service:write on web$/ })
    t.throws(write('absent', 'node:write:*'), { code: 'ACL_UNKNOWN_ENTRY' })
    t.throws(
      () => {
        requireServiceWriteById(callerAllowed('service:write:*'), agent, 'absent')
      },
      { code: 'ACL_UNKNOWN_ENTRY' },
    )
  },
)

t.test('an alias of a service that does not exist yet is denied if the token cannot read some service', async t => {
  const { put, holder } = await startWorld(t)
  const rules = 'node "n1" { policy = "write" } service_prefix "" { policy = "read" } service "db" { policy = "deny" }'
  const headers = { 'X-Consul-Token': await holder(rules) }
  const register = (AliasService: string) => put('/v1/agent/check/register', { Name: 'a', AliasService }, { headers })
  t.strictSame([(await register('api-1')).status, (await register('absent')).status], [200, 403])
})

t.test('a registration that reuses an ID is denied before the existing definition affects the response', async t => {
  const { put, holder, agent, settings } = await startWorld(t)
  agent.expansion.secrets.add('hunter2-hunter2')
  const check = { HTTP: 'http://127.0.0.1/hunter2-hunter2', Interval: '10s' }
  await agent.registerCheck(checkFromApi({ Name: 'probe', ...check }, settings))
  const definition = serviceFromApi({ Name: 'db', TagsFromChecks: { primary: check } }, settings)
  await agent.registerService({ definition, replaceExistingChecks: false })
  const headers = { 'X-Consul-Token': await holder('service "api" { policy = "write" }') }
  for (const [kind, body] of [
    ['check', { ID: 'probe', Name: 'mine', ServiceID: 'api-1' }],
    ['service', { ID: 'db', Service: 'api', TagsFromChecks: { primary: {} } }],
  ] as const)
    t.equal((await put(`/v1/agent/${kind}/register`, { ...body, Origin: '' }, { headers })).status, 403, kind)
})
