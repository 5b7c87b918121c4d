import t from 'tap'
import { ProblemList } from '../../src/app/problems/problem-list.js'
import { diagnosticLine, validateText } from '../../src/config/index.js'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { formatJoinString, newJoinSecret } from '../../src/model/acl/join-string.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { startConfig } from '../app/start-config.js'
import { testKeys } from '../support/identity.js'
import { RecordingMetrics } from '../support/recording-metrics.js'
import { configWith } from './example-configs.js'

const token = formatJoinString({ server: false, ca: 'A'.repeat(43), secret: newJoinSecret(), addresses: [] })
const secretPart = token.slice(60, 80)

const diagnosticsOf = (config: unknown) => validateText('a.json', JSON.stringify(config), 'json').diagnostics

t.test('a join token is rejected, and not quoted, where a path or an address belongs', async t => {
  const keys = ['join_token_file', 'data_dir', 'log_file', 'tls.defaults.ca_file', 'templates.*.source', 'check.tcp']
  const more = ['acl.declared.join_tokens.*.secret_file', 'service.address', 'nodes.*.address', 'retry_join.*']
  for (const key of [
    ...keys,
    ...more,
    'bind_addr',
    'advertise_addr',
    'client_addr',
    'start_join.*',
    'mirror.address',
    'node_name',
  ])
    for (const value of [token, `/etc/muster/${token}`]) {
      const diagnostics = diagnosticsOf(configWith(key, value))
      t.ok(
        diagnostics.some(({ severity }) => severity === 'error'),
        key,
      )
      t.notMatch(diagnostics.map(one => diagnosticLine(one)).join(), secretPart, key)
    }
  t.strictSame(diagnosticsOf({ pid_file: '/run/muster1_client_web.pid' }), [], 'a name that only starts like one')
})

t.test("the agent's keys and tokens are masked wherever they appear, unless they could be a word", async t => {
  const tokens = { initial_management: 'the-management-token', agent: 'root' }
  const { secrets, diagnostics } = startConfig(t, {
    encrypt: testKeys.one,
    acl: { enabled: true, tokens },
    tls: { https: { ca_file: '/the-management-token' } },
  }).initial.load
  t.equal(secrets.mask(`${testKeys.one} /root the-management-token`), '<hidden> /root <hidden>')
  t.match(diagnostics, [{ message: 'there is no file "/<hidden>"' }])
})

t.test('a diagnostic and its source line hide an encryption key under any key', async t => {
  for (const text of [testKeys.one, `{ foo: "${testKeys.one}" }`]) {
    const { diagnostics } = validateText('a.json5', text, 'json')
    const shown = diagnostics.map(one => diagnosticLine(one)).join() + withoutSecretValues(text)
    t.match(shown, '*****')
    t.notMatch(shown, testKeys.one.slice(0, 8))
  }
})

t.test("a problem shows neither a join token nor the agent's keys", async t => {
  const secrets = new SecretValues()
  secrets.addKey(testKeys.one)
  const problems = new ProblemList(new RecordingMetrics(), secrets)
  const text = `${token} ${testKeys.one}`
  problems.add(() => [{ code: 'not-enrolled', subject: text, cause: text, remedy: text }])
  const masked = 'muster1_client_<hidden> <hidden>'
  t.strictSame(problems.of(unrestrictedCaller), [
    { code: 'not-enrolled', subject: masked, cause: masked, remedy: masked },
  ])
})
