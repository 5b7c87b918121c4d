import t from 'tap'
import { merge } from '../../src/config/combine/merge.js'
import type { AgentHistory } from '../../src/config/index.js'
import { resolve } from '../../src/config/resolve/index.js'
import { readEncryptionKey } from '../../src/lib/tls/index.js'
import type { AgentEnrollment } from '../../src/model/acl/enrollment.js'
import { formatJoinString, newJoinSecret } from '../../src/model/acl/join-string.js'
import { newSecrets } from '../acl/store/enrollments.js'
import { testKeys } from '../support/identity.js'

const { joinKey, servers } = readEncryptionKey(testKeys.one)
const enrollment: AgentEnrollment = {
  node: 'host-1',
  server: false,
  key: joinKey,
  secrets: newSecrets(),
  address: '10.0.1.5',
  servers: ['10.0.1.1:8301'],
  datacenter: 'east',
  primaryDatacenter: 'west',
  domain: 'consul.',
  defaultPolicy: 'allow',
  downPolicy: 'extend-cache',
  enableKeyListPolicy: true,
  enableTokenReplication: true,
}
const ofServer = { ...enrollment, server: true, key: testKeys.one }
const withFile = { join_token_file: '/etc/muster/join.token' }

const load = (value: Record<string, unknown>, history: Partial<AgentHistory> = {}, hostname = 'host-1') =>
  resolve(merge([{ value: { data_dir: '/data', ...value } }]), {
    hostname,
    dev: false,
    interfaces: () => ['192.168.1.5', '10.0.1.5'].map((address, i) => ({ name: `eth${i}`, address, family: 4 })),
    kindOf: () => 'nothing',
    history: () => ({ etcd: false, role: undefined, ...history }),
  })

void t.test('an agent that has yet to enroll denies everything, whatever its files allow', t => {
  const denies = { enabled: true, defaultPolicy: 'deny', downPolicy: 'deny' }
  for (const value of [
    {},
    { server: true, retry_join: ['s1'] },
    { acl: { enabled: false, default_policy: 'allow', down_policy: 'allow' } },
  ])
    t.match(load({ ...withFile, ...value }).settings, { enrollment: 'pending', server: false, acl: denies })
  t.match(load({ ...withFile, acl: { enabled: false } }).diagnostics, [{ message: /"acl.enabled" is ignored/ }])
  t.end()
})

void t.test('an agent with credentials from elsewhere ignores join_token_file', t => {
  const own = { ...withFile, retry_join: ['s1'], bind_addr: '10.0.1.5', encrypt: testKeys.one }
  t.equal(load({ ...own, acl: { enabled: true, tokens: { agent: 'a' } } }).settings?.enrollment, 'none')
  t.equal(load(own, { hasAgentToken: true }).settings?.enrollment, 'none')
  t.equal(load(own, { etcd: true }).settings?.enrollment, 'none')
  t.end()
})

void t.test('an enrollment supplies the settings that the files lack, but ACLs stay enabled', t => {
  t.match(load({}, { enrollment }).settings, {
    enrollment: 'done',
    server: false,
    datacenter: 'east',
    primaryDatacenter: 'west',
    advertiseAddr: '10.0.1.5',
    encryption: { encrypt: joinKey },
    cluster: { retryJoin: ['10.0.1.1:8301'] },
    acl: { enabled: true, defaultPolicy: 'allow', tokens: { agent: enrollment.secrets.agent } },
  })
  t.match(load({}, { enrollment: ofServer }).settings, { server: true, engine: 'etcd', bootstrapExpect: 0 })
  const files = { retry_join: ['s1'], bind_addr: '192.168.1.5', acl: { enabled: false, default_policy: 'deny' } }
  const { settings } = load(files, { enrollment })
  t.match(settings, { advertiseAddr: '192.168.1.5', acl: { enabled: true, defaultPolicy: 'deny' } })
  t.strictSame(settings?.cluster.retryJoin, ['s1'])
  t.end()
})

void t.test('after a change of the host name, only a client agent that can enroll again takes the new name', t => {
  const outcome = (value: Record<string, unknown>, history: Partial<AgentHistory>): string => {
    const { settings } = load(value, history, 'host-2')
    return `${settings?.nodeName} ${settings?.enrollment}, ACLs ${settings?.acl.enabled}`
  }
  t.equal(outcome({}, { enrollment }), 'host-1 done, ACLs true')
  t.equal(outcome(withFile, { enrollment }), 'host-2 pending, ACLs true')
  t.equal(outcome({ node_name: 'other' }, { enrollment }), 'other pending, ACLs true')
  t.equal(outcome(withFile, { enrollment: ofServer, etcd: true }), 'host-1 done, ACLs true')
  t.equal(outcome({ node_name: 'other' }, { enrollment: ofServer, etcd: true }), 'other done, ACLs true')
  t.end()
})

void t.test('a join token in place of an address is rejected without being quoted', t => {
  const token = formatJoinString({ server: false, ca: servers.publicKey, secret: newJoinSecret(), addresses: [] })
  const { settings, diagnostics } = load({ retry_join: [token], bind_addr: '10.0.1.5' })
  t.equal(settings, undefined)
  t.match(diagnostics, [{ message: 'retry_join[0] is a join token, not an address', hint: /join_token_file/ }])
  t.notOk(JSON.stringify(diagnostics).includes(token.slice(-30)))
  t.end()
})
