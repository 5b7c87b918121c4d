import t from 'tap'
import { report, validateText } from '../../src/config/index.js'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'
import { withoutRequestSecrets } from '../../src/lib/text/request-secrets.js'

const leak = /Zq9|Kp4|Xw7|Jm2/

const secretParts = [
  'secret_access_key=Zq9Kp4/Zq9Kp4+Xw7Jm2',
  'access_key_id=Zq9Kp4Xw7Jm2',
  'session_token=Zq9Kp4Xw7Jm2==',
  'session_token="Zq9Kp4 Xw7Jm2=="',
  'session_token="Zq9Kp4 b=Xw7Jm2"',
  'session_token="Zq9Kp4\\" Xw7Jm2"',
  '"session_token"="Zq9Kp4 Xw7Jm2"',
  'session_token = Zq9Kp4Xw7Jm2',
  'session_token="Zq9Kp4 Xw7Jm2',
  'session_token=Zq9Kp4 Xw7Jm2"',
  'session_token=Zq9Kp4 Xw7Jm2=a',
  'session_token Zq9Kp4Xw7Jm2',
  'session_token Zq9Kp4Xw7Jm2==',
  'session_token:Zq9Kp4Xw7Jm2',
  'session_token==Zq9Kp4Xw7Jm2',
  'sesion_tokn=Zq9Kp4Xw7Jm2',
  'secret_acces_key=Zq9Kp4Xw7Jm2',
  'api_token=Zq9Kp4Xw7Jm2 api_token=Zq9Kp4Xw7Jm2',
  'tag_value=bsecret_access_key=Zq9Kp4Xw7Jm2',
]

const files = (key: string, entry: string): readonly (readonly ['json' | 'hcl', string])[] => [
  ['json', JSON.stringify({ [key]: [entry] })],
  ['json', JSON.stringify({ [key]: entry }, null, 2)],
  ['json', `{${key}: ['${entry.replaceAll('\\', '\\\\')}']}`],
  ['json', `{"${key}": ["${entry}"]}`],
  ['json', `{"${key}": [${JSON.stringify(entry).slice(0, -1)}\n]}`],
  ['hcl', `${key} = [${JSON.stringify(entry)}]`],
  ['hcl', `${key} = [<<EOT\n${entry}\nEOT\n]`],
]

void t.test('config errors and displayed config files hide auto-join secrets, even in a malformed entry', async t => {
  const entries = secretParts.flatMap(part => [
    `provider=aws ${part}`,
    `provider=azure ${part} region=a`,
    `${part} provider=aws`,
    `exec=discover addrs ${part}`,
  ])
  const leaks = entries
    .flatMap((entry, at) => files(['retry_join', 'start_join', 'retry_joi'][at % 3] ?? '', entry))
    .map(([format, text]) => {
      const { diagnostics } = validateText('a', text, format)
      return report('text', { diagnostics, files: ['a'], sourceOf: () => text }) + withoutSecretValues(text)
    })
    .filter(shown => leak.test(shown))
  t.strictSame(leaks, [])
})

void t.test('masking an auto-join secret leaves the other key=value pairs and settings readable', async t => {
  t.equal(
    withoutSecretValues('{"retry_join": ["provider=aws access_key_id=abc region=eu session_token=de"], "ui": true}'),
    '{"retry_join": ["provider=aws access_key_id=*** region=eu session_token=**"], "ui": true}',
  )
})

void t.test('an auto-join string in the URL of a /v1/agent/join request is masked for logging', async t => {
  const path = `/v1/agent/join/${encodeURIComponent('provider=aws secret_access_key=Zq9Kp4')}?wan=1`
  t.equal(withoutRequestSecrets(path), '/v1/agent/join/provider%3D<hidden>')
  t.equal(withoutRequestSecrets('/v1/agent/join/10.0.0.1?wan=1'), '/v1/agent/join/10.0.0.1?wan=1')
})
