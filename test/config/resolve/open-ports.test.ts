import t, { type Test } from 'tap'
import type { AgentHistory, InterfaceAddress } from '../../../src/config/index.js'
import { testKeys } from '../../support/identity.js'
import { openConf } from '../support.js'

const encrypt = testKeys.one
const acl = { enabled: true, default_policy: 'deny' }
const files = { ca_file: 'ca.pem', cert_file: 'cert.pem', key_file: 'key.pem' }
const server = { server: true, bootstrap_expect: 3 }
const client = { retry_join: ['10.0.0.2'] }
const api = { addresses: { http: '0.0.0.0' } }
const https = { ...files, ports: { https: 8501 }, addresses: { https: '::' } }
const allClusterPorts = '0.0.0.0:8300 0.0.0.0:8301 0.0.0.0:8302'

interface Machine {
  readonly flags?: readonly string[]
  readonly history?: Partial<AgentHistory>
  readonly addresses?: readonly string[]
}

const interfacesWith = (addresses: readonly string[]): InterfaceAddress[] =>
  ['127.0.0.1', ...addresses].map((address, i) => ({ name: `if${i}`, address, family: address.includes(':') ? 6 : 4 }))

const agentWith = (t: Test, config: object, { flags = [], history = {}, addresses = ['10.0.0.1'] }: Machine = {}) =>
  openConf(t, { 'agent.json': config }, flags, {
    interfaces: () => interfacesWith(addresses),
    history: () => ({ etcd: false, role: undefined, ...history }),
  })

t.test('an agent starts only if its ports beyond loopback need a credential, or with consent', async t => {
  const keyring = { history: { hasKeyring: () => true } }
  const cases: readonly (readonly [config: object, unprotected: string, machine?: Machine])[] = [
    [{}, ''],
    [{ addresses: { dns: '0.0.0.0', http: '::1 127.0.0.2 unix:///run/muster.sock' } }, ''],
    [api, '0.0.0.0:8500'],
    [{ ...api, ports: { http: -1 } }, ''],
    [{ ...api, acl: { enabled: true } }, '0.0.0.0:8500'],
    [{ ...api, acl: { default_policy: 'deny' } }, '0.0.0.0:8500'],
    [{ ...api, encrypt, ...files, verify_incoming: true }, '0.0.0.0:8500'],
    [{ ...api, encrypt, encrypt_verify_incoming: false }, '0.0.0.0:8500'],
    [{ ...api, acl }, ''],
    [{ addresses: { http: '127.0.0.1 {{ GetInterfaceIP "docker0" }}' } }, '127.0.0.1 {{ GetInterfaceIP "docker0" }}'],
    [https, '[::]:8501'],
    [{ ...https, acl }, ''],
    [{ ...https, verify_incoming_https: true }, ''],
    [{ ...server, acl }, allClusterPorts],
    [{ ...server, bind_addr: '127.0.0.2' }, ''],
    [{ ...server, bind_addr: '127.0.0.2', serf_wan: '10.0.0.1' }, '10.0.0.1:8302'],
    [{ ...server, encrypt }, ''],
    [server, '', keyring],
    [{ ...server, disable_keyring_file: true }, allClusterPorts, keyring],
    [{ ...server, encrypt, encrypt_verify_outgoing: false }, '0.0.0.0:8300'],
    [{ ...server, encrypt, ...files, auto_encrypt: { allow_tls: true } }, '0.0.0.0:8301 0.0.0.0:8302'],
    [{ ...server, encrypt, ...files, auto_encrypt: { allow_tls: true }, acl }, ''],
    [client, '0.0.0.0:8301'],
    [{ ...client, ...files, verify_outgoing: true }, '0.0.0.0:8301'],
    [{ ...client, ...files, verify_incoming: true }, ''],
    [{ ...client, ...api, join_token_file: 'join.token' }, ''],
    [{ advertise_addr: '10.0.0.1' }, ''],
    [{ server: true, advertise_addr: '127.0.0.1' }, ''],
    [{ server: true, advertise_addr: '10.0.0.1' }, '0.0.0.0:8301 0.0.0.0:8302'],
  ]
  for (const [config, unprotected, machine] of cases) {
    const title = JSON.stringify(config)
    const { mayStart, diagnostics, settings } = agentWith(t, config, machine).load()
    t.equal(mayStart, unprotected === '', title)
    if (mayStart) {
      t.notMatch(settings?.insecurePorts.join(), /./, title)
      continue
    }
    const errors = diagnostics.filter(({ severity }) => severity === 'error')
    t.match(errors, [{ code: 'insecure-port', hint: /-insecure.*insecure: true.*MUSTER_INSECURE=1/ }], title)
    t.ok(
      errors[0]?.message.includes(unprotected.startsWith('127') ? unprotected : unprotected.replaceAll(' ', ' or ')),
      title,
    )
    const consented = agentWith(t, { ...config, insecure: true }, machine).load()
    t.equal(consented.settings?.insecurePorts.join(' '), unprotected, title)
  }
})

t.test('-dev and encrypt_verify_incoming are consent', async t => {
  t.strictSame(agentWith(t, api, { flags: ['-dev'] }).load().settings?.insecurePorts, ['0.0.0.0:8500'])
  const { settings } = agentWith(t, { ...client, encrypt_verify_incoming: false }).load()
  t.strictSame(settings?.insecurePorts, ['0.0.0.0:8301'])
})

t.test('only a single server without ACLs or a key gets the hint about "muster init"', async t => {
  const hintFor = (config: object) => agentWith(t, config).load().diagnostics[0]?.hint
  t.match(hintFor(api), /start the agent on loopback first.*muster init/)
  for (const config of [server, client, { ...api, acl: { enabled: true } }, { ...api, encrypt }])
    t.match(hintFor(config), /^(?!.*muster init)Set /, JSON.stringify(config))
})

t.test('a reload rejects an unprotected port, and the next start does not fall back', async t => {
  const conf = agentWith(t, { log_level: 'WARN' })
  conf.load()
  t.match(conf.change({ 'agent.json': api }), {
    settingsRejected: true,
    settings: { addresses: { http: ['127.0.0.1'] } },
  })
  t.equal(conf.restart().start().mayStart, false)
})

t.test('an agent starts on its previous addresses if the file that may protect the new ones is invalid', async t => {
  const conf = agentWith(t, { log_level: 'WARN' })
  conf.load()
  conf.change({ 'agent.json': api, 'security.json': '{ "acl": ' })
  t.match(conf.restart().start(), { mayStart: true, settings: { addresses: { http: ['127.0.0.1'] } } })
})

t.test('a single server with an advertise_addr opens its cluster ports only with a key or consent', async t => {
  const bindOf = (config: object) => agentWith(t, { advertise_addr: '10.0.0.1', ...config }).load().settings?.bindAddr
  t.strictSame([{}, { acl }, { encrypt }, { insecure: true }].map(bindOf), [
    '127.0.0.1',
    '127.0.0.1',
    '0.0.0.0',
    '0.0.0.0',
  ])
})

t.test('a single server advertises the address at which other machines reach its DNS', async t => {
  const two = ['10.0.0.1', '203.0.113.7']
  const chosen = { addressChoice: { current: { name: 'if1', address: '10.0.0.1' }, previous: undefined } }
  const cases: readonly (readonly [dns: string, machine: Machine, advertised: string | undefined, more?: object])[] = [
    ['127.0.0.1', {}, '127.0.0.1'],
    ['0.0.0.0', {}, '10.0.0.1'],
    ['0.0.0.0', {}, '10.0.0.1', { bind_addr: '127.0.0.1' }],
    ['0.0.0.0', { flags: ['-dev'] }, '10.0.0.1'],
    ['0.0.0.0', {}, '127.0.0.1', { advertise_addr: '127.0.0.1' }],
    ['0.0.0.0', {}, '127.0.0.1', { ports: { dns: -1 } }],
    ['0.0.0.0', { addresses: ['203.0.113.7', '169.254.1.1', '2001:db8::1'] }, '203.0.113.7'],
    ['0.0.0.0', { addresses: [] }, '127.0.0.1'],
    ['0.0.0.0', { addresses: two }, undefined],
    ['0.0.0.0', { addresses: two, history: chosen }, '10.0.0.1'],
    ['::', { addresses: ['fe80::1', '2001:db8::1', '10.0.0.1'] }, '10.0.0.1'],
    ['::', { addresses: ['fe80::1', '2001:db8::1'] }, '2001:db8::1'],
    ['127.0.0.1 172.17.0.1', { addresses: two, history: chosen }, '172.17.0.1'],
    [two.join(' '), { addresses: two }, undefined],
  ]
  for (const [dns, machine, advertised, more] of cases) {
    const { settings, diagnostics } = agentWith(t, { addresses: { dns }, ...more }, machine).load()
    const title = JSON.stringify([dns, machine, more])
    t.equal(settings?.advertiseAddr, advertised, title)
    if (advertised === undefined)
      t.match(diagnostics, [{ hint: /"advertise_addr" to "10.0.0.1" or "203.0.113.7"/ }], title)
    else t.equal(settings?.cluster.lanBind, '127.0.0.1', title)
  }
})
