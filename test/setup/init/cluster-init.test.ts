import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { ClusterInit } from '../../../src/setup/init/cluster-init.js'
import { initFileName } from '../../../src/model/cluster-init.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { startConfig } from '../../app/start-config.js'

function open(t: Test, written: object, more: object = {}) {
  const config = startConfig(t, { ...written, ports: { serf_lan: 0, serf_wan: -1 } })
  const init = new ClusterInit({
    config,
    agent: { services: () => new Map(), checks: () => new Map(), declared: config.initial.load.declared },
    identity: {},
    rpcServer: { ports: { lan: 0 } },
    membership: { members: () => [], wanMembers: () => [] },
    clock: new FakeClock(),
    log: new RecordingLog(),
    ...more,
  } as never)
  return { init, config, conf: config.paths[0] ?? '' }
}

void t.test('init does not plan for an agent that is secured, has company or has conflicting settings', async t => {
  const member = { name: 'db', status: 'alive' }
  for (const [written, more, expected] of [
    [{ acl: { enabled: true } }, {}, /already has ACLs/],
    [{}, { identity: { keyring: {} } }, /already has an encryption key/],
    [{}, { membership: { members: () => [member], wanMembers: () => [] } }, /cluster, with db/],
    [{}, { membership: { members: () => [], wanMembers: () => [member] } }, /cluster, with db/],
    [{ acl: { tokens: { dns: 'own' } } }, {}, /"acl.tokens.dns" .* conflicts/],
  ] as const)
    await t.rejects(open(t, written, more).init.plan(''), expected)
})

void t.test('init does not plan for an agent with a persisted token', async t => {
  const { init, config } = open(t, {})
  fs.writeFileSync(path.join(config.settings.dataDir, 'acl-tokens.json'), '{"agent":"earlier"}')
  await t.rejects(init.plan(''), /tokens from an earlier set-up/)
})

void t.test('init does not restart an agent without its file, or with other changes pending', async t => {
  const { init, conf } = open(t, {})
  await t.rejects(init.apply(), /finds no file/)
  fs.writeFileSync(path.join(conf, 'more.json'), '{ "datacenter": "other" }')
  await t.rejects(init.plan(''), /has not applied the changes to .*datacenter/)
})

void t.test('init does not report an agent as set up once it allows by default', async t => {
  const config = startConfig(t, { acl: { enabled: true, default_policy: 'allow' } })
  const initial = { load: { files: [{ path: initFileName }] } }
  await t.rejects(open(t, {}, { config: { ...config, initial } }).init.plan(''), /is now "allow"/)
})
