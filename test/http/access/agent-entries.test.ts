import t from 'tap'
import {
  requireAliasTargetRead,
  requireCheckWrite,
  requireServiceWriteById,
} from '../../../src/http/access/agent-entries.js'
import { register } from '../../../src/catalog/index.js'
import { openCatalog } from '../../catalog/samples.js'
import { callerAllowed } from '../../support/caller.js'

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
