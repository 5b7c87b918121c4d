import fs from 'node:fs'
import https from 'node:https'
import { createRequire } from 'node:module'
import path from 'node:path'
import t from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { scrape } from '../../support/prometheus.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

/** The part of the `consul` npm package that this test uses. */
interface Client {
  readonly kv: {
    set(key: string, value: string): Promise<unknown>
    get(key: string): Promise<{ readonly Value: string }>
  }
  destroy(): void
}
const Consul = createRequire(import.meta.url)('consul') as new (options: object) => Client

void t.test('the agent serves HTTPS with certificates from muster tls, and can require client certs', async t => {
  const folder = temporaryDirectory(t)
  const read = (name: string): string => fs.readFileSync(path.join(folder, name), 'utf8')
  for (const line of ['tls ca create', 'tls cert create -server', 'tls cert create -cli'])
    t.match(await muster(line.split(' '), { cwd: folder }), { code: 0 }, line)
  const keyFile = path.join(folder, 'dc1-server-consul-0-key.pem')
  const settings = {
    ports: { https: 0 },
    ca_file: path.join(folder, 'consul-agent-ca.pem'),
    cert_file: path.join(folder, 'dc1-server-consul-0.pem'),
    key_file: keyFile,
  }
  const agent = await startAgent(t, { dev: true, conf: { 'https.json': settings } })
  const port = Number(/HTTPS: (\d+)/.exec(agent.output())?.[1])

  const ca = read('consul-agent-ca.pem')
  const pair = { cert: read('dc1-cli-consul-0.pem'), key: read('dc1-cli-consul-0-key.pem') }
  const connect = (certificates: https.AgentOptions): Client => {
    const client = new Consul({ host: '127.0.0.1', port, secure: true, agent: new https.Agent(certificates) })
    t.teardown(() => {
      client.destroy()
    })
    return client
  }
  const plain = connect({ ca })
  await plain.kv.set('greeting', 'hello')
  t.match(await plain.kv.get('greeting'), { Value: 'hello' })
  await t.rejects(connect({}).kv.get('greeting'), /self-signed certificate/)
  const { ca_file } = settings
  t.strictSame(await scrape(t, port, { plain: { ca_file } }), { plain: 'up' })

  writeConf(path.join(agent.conf, 'https.json'), { ...settings, verify_incoming_https: true })
  await until('client certificates are required', () =>
    connect({ ca })
      .kv.get('greeting')
      .then(
        () => false,
        () => true,
      ),
  )
  t.match(await connect({ ca, ...pair }).kv.get('greeting'), { Value: 'hello' })
  const shown = {
    cert_file: path.join(folder, 'dc1-cli-consul-0.pem'),
    key_file: path.join(folder, 'dc1-cli-consul-0-key.pem'),
  }
  t.match(await scrape(t, port, { plain: { ca_file }, shown: { ca_file, ...shown } }), {
    plain: /certificate required/,
    shown: 'up',
  })
  const env = {
    CONSUL_HTTP_ADDR: `https://localhost:${port}`,
    CONSUL_CACERT: 'consul-agent-ca.pem',
    CONSUL_CLIENT_CERT: 'dc1-cli-consul-0.pem',
    CONSUL_CLIENT_KEY: 'dc1-cli-consul-0-key.pem',
  }
  t.match(await muster(['kv', 'get', 'greeting'], { cwd: folder, env }), { code: 0, out: 'hello\n' })

  const key = fs.readFileSync(keyFile, 'utf8')
  fs.writeFileSync(keyFile, pair.key)
  const rejected = await agent.api('/v1/agent/reload', { method: 'PUT' })
  t.equal(rejected.status, 500)
  t.match(await rejected.text(), /https\.json:\d+:\d+ error .*private key does not match public key/)
  t.match(await connect({ ca, ...pair }).kv.get('greeting'), { Value: 'hello' }, 'the old key stays in use')
  fs.writeFileSync(keyFile, key)
  t.equal((await agent.api('/v1/agent/reload', { method: 'PUT' })).status, 200)

  await agent.stop()
  fs.writeFileSync(keyFile, pair.key)
  await t.rejects(agent.restart(), /private key does not match public key/, 'a restart has no valid key to use')
})
