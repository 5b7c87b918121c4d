import t from 'tap'
import { LocalState } from '../../../src/agent/local-state.js'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { containerKind } from '../../../src/agent/sources/docker/kind.js'
import { fileKind } from '../../../src/agent/sources/files/kind.js'
import { SyncDenials } from '../../../src/agent/sync/denial-log.js'
import { describeDenial } from '../../../src/agent/sync/denials.js'
import { EntryTokens } from '../../../src/agent/sync/entry-tokens.js'
import type { DeniedSyncEntry, ServiceData } from '../../../src/catalog/index.js'
import { RecordingLog } from '../../support/recording-log.js'
import { check, putWithChecks, service } from '../definitions.js'
import { own } from '../syncing.js'

const file = { source: fileKind }
const none = { services: [], checks: [] }

function setup() {
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  for (const [id, origin, token] of [
    ['filed', file, ''],
    ['own', file, 'x'],
    ['No Identity', file, 'x'],
    ['posted', apiOrigin, ''],
    ['boxed', { source: containerKind }, ''],
  ] as const)
    putWithChecks(local, service(id, { token, checks: [check(`${id}-up`)] }), origin)
  local.putCheck(check('disk'), file)
  local.putCheck(check('memory', { token: 'x' }), file)
  const tokens = new EntryTokens(local, { agent: 'a', configFileServiceRegistration: 'f', default: 'd' })
  return { local, tokens }
}

t.test(
  'an ACL denial of a service or check sync names the missing permission and a command that grants it',
  async t => {
    const context = { ...setup(), node: 'n1', datacenter: 'dc1' }
    const node = 'node:write on "n1"'
    const renew = 'muster acl agent-tokens'
    const create = 'muster acl token create'
    const inFile = '  # then set it as "token" in the file'
    const cases: readonly (readonly [DeniedSyncEntry['kind'], string, string, string, Partial<DeniedSyncEntry>?])[] = [
      ['node', 'n1', node, renew],
      ['check', 'disk', node, renew],
      ['check', 'removed', node, renew],
      ['service', 'removed', node, renew],
      ['service', 'filed', 'service:write on "filed"', renew],
      ['check', 'filed-up', 'service:write on "filed"', renew],
      ['service', 'own', 'service:write on "own"', `${create} -service-identity own${inFile}`],
      ['check', 'own-up', 'service:write on "own"', `${create} -service-identity own${inFile}`],
      ['check', 'memory', node, `${create} -node-identity n1:dc1${inFile}`],
      ['service', 'No Identity', 'service:write on "No Identity"', `${create} -policy-name POLICY${inFile}`],
      [
        'service',
        'posted',
        'service:write on "posted"',
        `${create} -service-identity posted  # then register again with it`,
      ],
      [
        'service',
        'boxed',
        'service:write on "boxed"',
        `${create} -service-identity boxed  # then set it as sources.docker.token`,
      ],
      ['service', 'own', node, renew, { permission: node }],
      [
        'service',
        'own',
        'service:write on "own"',
        `muster acl policy create -name register-83f9c206 -rules 'service "own" { policy = "write" }' && muster acl token update -id 7 -append-policy-name register-83f9c206 && muster reload`,
        { accessor: '7' },
      ],
    ]
    for (const [kind, id, permission, fix, more] of cases)
      t.hasStrict(describeDenial({ kind, id, reason: '', ...more }, context), { permission, fix }, `${kind} ${id}`)
  },
)

t.test('a sync error for a deleted ACL token identifies the token by its config key, never by its secret', async t => {
  const { tokens } = setup()
  const changes = { node: own, put: { services: [{ id: 'web' } as ServiceData], checks: [] }, remove: none }
  for (const [token, entries, source] of [
    ['a', ['n1', 'web'], /acl\.tokens\.agent,/],
    ['f', ['web'], /acl\.tokens\.config_file_service_registration,/],
    ['d', ['web'], /acl\.tokens\.default/],
    ['x', ['web'], /^the token that it was registered with was deleted or has expired$/],
  ] as const) {
    const denials = tokens.unknownTokenDenials({ token, changes })
    t.strictSame(
      denials.map(({ id }) => id),
      entries,
    )
    t.match(denials[0]?.reason, source)
  }
})

t.test('the ACL token of a deregistered service or check is retained only until its removal is synced', async t => {
  const { tokens } = setup()
  const previous = () => [tokens.previous('service', 'a'), tokens.previous('check', 'a')]
  tokens.onRemovedLocally('service', 'a', 'x')
  tokens.onRemovedLocally('check', 'a', '')
  t.strictSame(previous(), ['x', 'a'])
  tokens.onRemovedLocally('check', 'a', 'y')
  t.strictSame(previous(), ['x', 'y'])
  tokens.onRemovalsSent({ services: ['a'], checks: ['a'] })
  t.strictSame(previous(), ['a', 'a'])
})

t.test(
  'the warning about services that ACLs denied lists at most 20, and a service that syncs stops counting as denied',
  async t => {
    const log = new RecordingLog()
    const denials = new SyncDenials(log)
    const ids = Array.from({ length: 23 }, (_, i) => `s${i}`)
    denials.record(
      'all',
      ids.map(id => ({ kind: 'service', id, reason: 'denied' })),
    )
    t.strictSame(log.lines[0]?.fields, {
      entries: ids.slice(0, 20).map(id => `service ${id}`),
      more: 3,
      reason: 'denied',
    })
    denials.record({ node: own, put: { services: [{ id: 's1' } as ServiceData], checks: [] }, remove: none }, [])
    t.strictSame([log.lines[1]?.fields, denials.count], [{ entries: ['service s1'] }, 22])
  },
)
