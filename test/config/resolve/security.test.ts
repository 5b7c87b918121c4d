import t from 'tap'
import { validateText } from '../../../src/config/index.js'
import { readEncryptionKey } from '../../../src/lib/tls/encryption-key.js'
import { testKeys } from '../../support/identity.js'
import { openConf } from '../support.js'

const encrypt = testKeys.one
const { joinKey } = readEncryptionKey(encrypt)
const files = { ca_file: 'ca.pem', cert_file: 'cert.pem', key_file: 'key.pem' }
const server = { server: true, bootstrap_expect: 3, ...files }
const client = { server: false, retry_join: ['192.0.2.1'], ...files, verify_server_hostname: true }

function found(config: object): string {
  const { diagnostics } = validateText('agent.json', JSON.stringify(config), 'json')
  return diagnostics.map(({ code, message }) => `${code}: ${message}`).join('\n')
}

void t.test('settings that suggest more protection than they give are reported', async t => {
  const cases: readonly (readonly [config: object, fix: object, expected: RegExp])[] = [
    [{ ...server, verify_outgoing: true }, { encrypt }, /^not-encrypted/m],
    [{ ...server, encrypt: joinKey }, { encrypt }, /is a join key/],
    [{ ...server, auto_encrypt: { allow_tls: true } }, { encrypt }, /^no-certificate/m],
    [{ ...client, encrypt }, { encrypt: joinKey }, /^whole-key/m],
  ]
  for (const [config, fix, expected] of cases) {
    t.match(found(config), expected)
    t.notMatch(found({ ...config, ...fix }), expected)
  }
})

void t.test("the mirror's address may not contain credentials, and the error does not repeat a password", async t => {
  for (const credentials of ['me:hunter2-hunter2', ':hunter2-hunter2', 'me']) {
    const text = found({ ...server, mirror: { address: `http://${credentials}@consul.example:8500` } })
    t.match(text, /^bad-address/m, credentials)
    t.notMatch(text, /hunter2/)
  }
})

void t.test('an agent does not use an unexpanded reference as a token', async t => {
  const history = () => ({ etcd: false, role: undefined })
  for (const secret of ['${TOKEN}', '{{ vault_token }}']) {
    const config = { acl: { enabled: true, tokens: { initial_management: secret } } }
    t.match(openConf(t, { 'acl.json': config }, [], { history }).load(), {
      mayStart: false,
      diagnostics: [{ code: 'unusable-value', hint: /-config-expand-env/ }],
    })
    t.equal(found(config), '', 'validate does not know the flags of the agent')
  }
})
