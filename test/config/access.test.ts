import t from 'tap'
import type { Settings } from '../../src/config/index.js'
import { openConf } from './support.js'

type Acl = Settings['acl']

void t.test("the agent's ACL tokens are read from both current and legacy Consul config keys", async t => {
  const cases: readonly (readonly [written: Record<string, unknown>, kind: keyof Acl['tokens']])[] = [
    [{ acl: { tokens: { master: 'x' } } }, 'initialManagement'],
    [{ acl: { tokens: { initial_management: 'x' } } }, 'initialManagement'],
    [{ acl_master_token: 'x' }, 'initialManagement'],
    [{ acl: { tokens: { default: 'x' } } }, 'default'],
    [{ acl_token: 'x' }, 'default'],
    [{ acl: { tokens: { agent: 'x' } } }, 'agent'],
    [{ acl_agent_token: 'x' }, 'agent'],
    [{ acl: { tokens: { agent_master: 'x' } } }, 'agentRecovery'],
    [{ acl: { tokens: { agent_recovery: 'x' } } }, 'agentRecovery'],
    [{ acl_agent_master_token: 'x' }, 'agentRecovery'],
    [{ acl: { tokens: { replication: 'x' } } }, 'replication'],
    [{ acl_replication_token: 'x' }, 'replication'],
    [{ acl: { tokens: { config_file_service_registration: 'x' } } }, 'configFileServiceRegistration'],
    [{ acl: { tokens: { dns: 'x' } } }, 'dns'],
  ]
  for (const [written, kind] of cases) {
    const tokens = openConf(t, { 'a.json': written }).load().settings?.acl.tokens ?? {}
    t.strictSame(
      Object.entries(tokens).filter(([, secret]) => secret !== ''),
      [[kind, 'x']],
      JSON.stringify(written),
    )
  }
})

void t.test('enable_token_persistence persists all agent tokens or none; if unset, only on request', async t => {
  const persistenceOf = (acl: object): unknown =>
    openConf(t, { 'a.json': { acl } }).load().settings?.acl.tokenPersistence
  t.equal(persistenceOf({}), 'on-request')
  t.equal(persistenceOf({ enable_token_persistence: true }), 'all')
  t.equal(persistenceOf({ enable_token_persistence: false }), 'none')
})
