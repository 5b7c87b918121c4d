import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { Agent } from '../../../client/src/agent.js'
import { certificateChain, trustAnchors } from '../../../src/lib/text/pem-certificates.js'
import { validateText } from '../../../src/config/index.js'
import { providerFetch } from '../../../src/acl/auth/fetch.js'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { issueCertificate } from '../../support/issue-certificate.js'
import { muster } from '../../support/muster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const folder = temporaryDirectory(t)
const file = (name: string): string => path.join(folder, name)
const read = (name: string): string => fs.readFileSync(file(name), 'utf8')

issueCertificate(folder, 'root')
issueCertificate(folder, 'issuing', 'root')
issueCertificate(folder, 'sibling', 'root')
issueCertificate(folder, 'leaf', 'issuing', false)
issueCertificate(folder, 'other', 'sibling', false)

void t.test('an intermediate CA in ca_file is trusted, but other CAs under the same root are not', async t => {
  const files = { ca_file: file('issuing.pem'), cert_file: file('leaf.pem'), key_file: file('leaf.key') }
  const settings = { ports: { https: 0 }, ...files }
  const agent = await startAgent(t, { dev: true, conf: { 'https.json': settings } })
  const address = `https://127.0.0.1:${/HTTPS: (\d+)/.exec(agent.output())?.[1] ?? ''}`

  const client = new Agent(address, undefined, read('issuing.pem'))
  t.match(await client.request('kv/a', { method: 'PUT', body: 'b' }), { body: true }, 'client package')
  t.match(await client.request('kv/a'), { body: [{ Value: 'Yg==' }] })
  await t.rejects(new Agent(address, undefined, read('sibling.pem')).request('kv/a'), /unable to get local issuer/)
  const request = { url: `${address}/v1/status/leader`, caCert: read('issuing.pem') }
  t.match(await providerFetch(request, new AbortController().signal), { status: 200 }, 'auth methods')
  const ssl = { ca_cert_bytes: read('issuing.pem') }
  const template = { contents: '{{ key "a" }}', destination: file('rendered') }
  fs.writeFileSync(file('template.json'), JSON.stringify({ consul: { address: address.slice(8), ssl }, template }))
  await muster(['template', '-once', '-consul-retry=false', `-config=${file('template.json')}`])
  t.equal(read('rendered'), 'b', 'muster template')
  // The system's CAs are cached, so nothing above may use them.
  process.env.SSL_CERT_FILE = file('issuing.pem')
  const withoutCa = { ...request, caCert: '' }
  t.match(await providerFetch(withoutCa, new AbortController().signal), { status: 200 }, "the system's CAs")
  delete process.env.SSL_CERT_FILE

  const members = async (ca: string, name: string): Promise<number | null> => {
    const flags = [`-ca-file=${ca}.pem`, `-client-cert=${name}.pem`, `-client-key=${name}.key`]
    return (await muster(['members', `-http-addr=${address}`, ...flags], { cwd: folder })).code
  }
  t.equal(await members('issuing', 'other'), 0, 'CLI')
  t.equal(await members('sibling', 'leaf'), 1)
  fs.appendFileSync(file('other.pem'), read('sibling.pem') + read('root.pem'))
  writeConf(path.join(agent.conf, 'https.json'), { ...settings, verify_incoming_https: true })
  await until("the sibling's certificate is rejected", async () => (await members('issuing', 'other')) === 1)
  t.equal(await members('issuing', 'leaf'), 0, 'HTTPS listener')
})

void t.test('a PEM bundle is loaded completely, or rejected if a certificate in it is damaged', async t => {
  const root = read('root.pem')
  const issuing = read('issuing.pem')
  for (const text of [
    root.trim() + issuing,
    `\ufeff${root}# the issuing CA\n${issuing}`.replaceAll('\n', '\r\n'),
    `${root}${read('leaf.key')}${issuing}`.replace(/^/gm, '  '),
  ])
    t.equal(certificateChain(text), root + issuing)
  t.equal(trustAnchors(root + issuing), root + issuing, 'a chain that reaches its root is verified up to it')
  for (const damaged of [issuing.slice(0, 200), issuing.slice(200), issuing.replace('MII', 'AAA')])
    for (const text of [root + damaged, root + damaged + root]) {
      t.throws(() => trustAnchors(text), /certificate 2, at line \d+, is incomplete or damaged/)
    }
})

void t.test('config validation reports missing, damaged or mismatched TLS certificate and key files', async t => {
  fs.writeFileSync(file('cut.pem'), read('root.pem') + read('issuing.pem').slice(0, 200))
  const findings = (settings: object): readonly string[] =>
    validateText('a.json', JSON.stringify(settings), 'json').diagnostics.map(one => `${one.severity} ${one.key}`)
  const pair = { cert_file: file('leaf.pem'), key_file: file('leaf.key') }
  t.strictSame(findings({ ca_file: file('root.pem'), ...pair }), [])
  t.strictSame(findings({ ca_file: file('absent.pem'), ...pair, key_file: file('root.key') }), [
    'warning ca_file',
    'error key_file',
  ])
  t.strictSame(findings({ tls: { https: { ca_file: file('cut.pem') } } }), ['error tls.https.ca_file'])
  const etcd = { endpoints: ['https://127.0.0.1:2379'], ca_file: file('cut.pem') }
  t.strictSame(findings({ server: true, store: { etcd } }), ['error store.etcd.ca_file'])
})
