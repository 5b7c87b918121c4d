import t from 'tap'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'
import { cleanFields } from '../../src/lib/telemetry/redact.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { withoutUrlPasswords } from '../../src/lib/text/url-passwords.js'

void t.test('a known secret is masked in a log field, and in the cause of an error', async t => {
  const secrets = new SecretValues()
  secrets.add('open-sesame')
  const error = new Error('failed', { cause: new Error('got open-sesame') })
  t.strictSame(cleanFields({ output: 'got open-sesame', error }, secrets), {
    output: 'got <hidden>',
    error: 'failed: got <hidden>',
  })
})

void t.test('a secret that is added after the first masking is masked too', async t => {
  const secrets = new SecretValues()
  secrets.add('first')
  t.equal(secrets.mask('first second'), '<hidden> second')
  secrets.add('second')
  t.equal(secrets.mask('first second'), '<hidden> <hidden>')
})

void t.test('the password of a URL is masked up to its last @', async t => {
  t.equal(withoutUrlPasswords('http://me:a@b@host.test/', '*'), 'http://me:*@host.test/')
})

void t.test('a secret in an auto-join string is masked even without its equals sign', async t => {
  t.notMatch(withoutSecretValues('retry_join = ["provider=aws session_token Zq9Kp4"]'), 'Zq9Kp4')
})
