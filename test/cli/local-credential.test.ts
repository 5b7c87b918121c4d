// @requires posix
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import t, { type Test } from 'tap'
import { localCredentialHeader } from '../../src/model/acl/local-credential.js'
import { startAgent, writeConf, type AgentProcess } from '../support/agent-process.js'
import { startApiStub } from '../support/api-stub.js'
import { commandLine } from '../support/command-line.js'
import { temporaryDirectory } from '../support/temporary-directory.js'
import { until } from '../support/until.js'

const management = '10000000-0000-4000-8000-000000000001'
const powerless = '10000000-0000-4000-8000-000000000002'
const dns = '10000000-0000-4000-8000-000000000003'

const fileOf = ({ dataDir }: AgentProcess): string => path.join(dataDir, 'local-credential')
const credentialOf = (agent: AgentProcess): string => fs.readFileSync(fileOf(agent), 'utf8').trim()

/** Relays TCP connections to a port, as an SSH tunnel does, and records what the clients send. */
async function startTunnel(t: Test, to: number) {
  const sockets: net.Socket[] = []
  let sent = ''
  const server = net.createServer(client => {
    const upstream = net.connect(to, '127.0.0.1')
    sockets.push(client, upstream)
    client.on('data', (chunk: Buffer) => (sent += chunk.toString()))
    client.pipe(upstream).pipe(client)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return { port: (server.address() as net.AddressInfo).port, sent: () => sent }
}

t.test('the local credential', async t => {
  const socket = path.join(temporaryDirectory(t), 'http.sock')
  const tokens = {
    initial_management: management,
    agent: management,
    config_file_service_registration: management,
    dns,
  }
  const settings = {
    acl: { enabled: true, default_policy: 'deny', tokens },
    addresses: { http: `127.0.0.1 unix://${socket}` },
  }
  const web = { service: { name: 'web', port: 80, check: { name: 'alive', ttl: '1h', status: 'passing' } } }
  let agent = await startAgent(t, { conf: { 'agent.json': settings, 'web.json': web } })
  const cli = (...args: readonly string[]) => commandLine(args, { port: agent.http })
  const put = async (target: string, body: object): Promise<void> => {
    const init = { method: 'PUT', body: JSON.stringify(body), headers: { 'X-Consul-Token': management } }
    await until(`${target} is written`, async () => (await agent.api(`/v1/${target}`, init)).ok)
  }
  const withCredential = (target: string, init: RequestInit = {}, credential = credentialOf(agent)) =>
    agent.api(`/v1/${target}`, { ...init, headers: { [localCredentialHeader]: credential } })
  const Rules = `node_prefix "" { policy = "read" }
    service_prefix "" { policy = "read" }
    service "private" { policy = "deny" }`
  await put('acl/policy', { Name: 'dns', Rules })
  await put('acl/token', { SecretID: dns, Policies: [{ Name: 'dns' }] })
  await put('acl/token', { SecretID: powerless })
  await put('kv/color', {})
  for (const Service of ['db', 'private'])
    await put('catalog/register', { Node: 'far', Address: '192.0.2.9', Service: { Service, Meta: { a: 'unseen' } } })
  await until('web is in DNS', async () => (await cli('explain', `-token=${management}`, 'web')).code === 0)

  await t.test('only the user of the agent can read the file', t => {
    t.equal(fs.statSync(fileOf(agent)).mode & 0o777, 0o600)
    t.end()
  })

  await t.test('it shows the services, checks and problems of the agent', async t => {
    t.match(await cli('services'), { code: 0, out: /web +web +127\.0\.0\.1:80 +passing/, err: /^$/ })
    t.match(await cli('checks'), { code: 0, out: /n1 +web +alive +passing/, err: /^The checks of other nodes may be/ })
    t.match(await cli('checks', '-state=critical'), { code: 0, out: /^$/, err: /^Nothing is shown/ })
    t.equal((await withCredential('agent/problems')).status, 200)
  })

  await t.test('it reloads, and shows what is wrong with a file', async t => {
    t.match(await cli('reload'), { code: 0 })
    writeConf(path.join(agent.conf, 'broken.json'), { service: { name: 'broken', prot: 80 } })
    t.match(await cli('reload'), { code: 1, err: /broken\.json.*prot/s })
    t.match(await (await withCredential('agent/problems')).text(), /broken\.json/)
    fs.rmSync(path.join(agent.conf, 'broken.json'))
  })

  await t.test('it controls maintenance mode', async t => {
    for (const target of [[], ['-service=web']]) {
      t.match(await cli('maint', '-enable', '-reason=kernel', ...target), { code: 0 })
      t.match((await cli('maint')).out, 'Reason: kernel')
      await until('web has left DNS', async () => (await cli('explain', 'web')).code === 2)
      t.match((await cli('explain', 'web')).out, 'is in maintenance: kernel')
      t.match(await cli('maint', '-disable', ...target), { code: 0 })
      await until('web is in DNS', async () => (await cli('explain', 'web')).code === 0)
    }
  })

  await t.test('a service that it registers is synced with the token for files', async t => {
    t.match(await cli('services', 'register', '-name=api'), { code: 0 })
    await until('api is in DNS', async () => (await cli('explain', 'api')).code === 0)
    t.match(await cli('services', 'deregister', '-id=api'), { code: 0 })
    await until('api has left DNS', async () => (await cli('explain', 'api')).code === 2)
  })

  await t.test('explain shows what DNS would, and no more', async t => {
    t.match(await cli('explain', 'web'), { code: 0, out: /Declared: +\S*web\.json.*Synced: +unknown/s, err: /^$/ })
    const db = await cli('explain', 'db')
    t.match(db, { code: 0, out: /db on far at 192\.0\.2\.9/ })
    t.notMatch((await cli('explain', '-format=json', 'db')).out, 'unseen')
    const hidden = await cli('explain', 'private')
    const absent = await cli('explain', 'absent')
    t.equal(hidden.code, 2)
    t.strictSame({ ...hidden, out: hidden.out.replaceAll('private', 'absent') }, absent)
  })

  await t.test('it grants nothing on other endpoints', async t => {
    for (const [target, body] of Object.entries({
      'catalog/register': { Node: 'far', SkipNodeUpdate: true, Service: { Service: 'db' } },
      'catalog/deregister': { Node: 'far', ServiceID: 'db' },
      'kv/color': {},
      'acl/token': {},
      'agent/force-leave/far': {},
    }))
      t.equal((await withCredential(target, { method: 'PUT', body: JSON.stringify(body) })).status, 403, target)
    for (const target of ['catalog/services', 'catalog/nodes', 'health/state/any', 'agent/members'])
      t.match(await (await withCredential(target)).text(), /^(\[\]|\{\})\s*$/, target)
    t.equal((await agent.api(`/v1/agent/self?token=${credentialOf(agent)}`)).status, 403, 'it is no token')
  })

  await t.test('the agent ignores it beside a token, and a wrong one', async t => {
    t.equal((await withCredential('agent/self')).status, 200)
    t.equal((await withCredential(`agent/self?token=${powerless}`)).status, 403)
    for (const wrong of ['', '0'.repeat(64), credentialOf(agent).slice(1)])
      t.equal((await withCredential('agent/self', {}, wrong)).status, 403)
  })

  await t.test('it shares no cached response with a request without a token', async t => {
    await put('acl/policy', { Name: 'other', Rules: 'service "other" { policy = "read" }' })
    await put('acl/token/00000000-0000-0000-0000-000000000002', { Policies: [{ Name: 'other' }] })
    for (let round = 0; round < 2; round++) {
      t.match(await (await withCredential('agent/services')).text(), 'web')
      t.strictSame(await (await agent.api('/v1/agent/services')).json(), {})
    }
  })

  await t.test('the CLI does not use it if a token is specified, even an empty one', async t => {
    for (const token of [powerless, '']) t.match(await cli('reload', `-token=${token}`), { code: 1, err: /403/ })
  })

  await t.test('the CLI uses it over a Unix socket, but not through a tunnel', async t => {
    t.match(await cli('reload', `-http-addr=unix://${socket}`), { code: 0 })
    const tunnel = await startTunnel(t, agent.http)
    t.match(await commandLine(['reload'], { port: tunnel.port }), { code: 1, err: /403/ })
    t.match(tunnel.sent(), 'PUT /v1/agent/reload')
    t.notMatch(tunnel.sent(), credentialOf(agent))
  })

  await t.test('the CLI does not send it to another program that names the file', async t => {
    const body: unknown = await (await agent.api('/v1/agent/local-credential?nonce=')).json()
    t.match(body, { File: fileOf(agent), Proofs: [/^\w{64}$/] })
    const stub = await startApiStub(t, { 'GET /v1/agent/local-credential': { body } })
    await commandLine(['reload'], { port: stub.port })
    t.equal(stub.headers.length, 1)
    t.notMatch(JSON.stringify(stub.headers), credentialOf(agent))
  })

  await t.test('it is in no log, debug bundle or other file of the agent', async t => {
    writeConf(path.join(agent.conf, 'log.json'), { log_level: 'debug' })
    t.match(await cli('reload'), { code: 0 })
    const bundle = path.join(temporaryDirectory(t), 'bundle')
    t.match(await cli('debug', '-capture=agent', '-archive=false', `-output=${bundle}`), { code: 0 })
    const files = [bundle, agent.dataDir]
      .flatMap(directory => fs.readdirSync(directory, { recursive: true, withFileTypes: true }))
      .flatMap(entry => (entry.isFile() ? path.join(entry.parentPath, entry.name) : []))
    t.ok(files.some(file => file.endsWith('config.json')))
    t.strictSame(
      files.filter(file => fs.readFileSync(file).includes(credentialOf(agent))),
      [fileOf(agent)],
    )
    await until('the requests are logged', () => agent.output().includes('/v1/agent/config'))
    t.notMatch(agent.output(), credentialOf(agent))
  })

  await t.test('a deleted file is written again', async t => {
    fs.rmSync(fileOf(agent))
    t.match(await cli('reload'), { code: 0 })
  })

  await t.test('it lasts for one run of the agent', async t => {
    const previous = credentialOf(agent)
    await agent.stop('SIGKILL')
    agent = await agent.restart()
    t.equal((await withCredential('agent/self', {}, previous)).status, 403)
    t.match(await cli('reload'), { code: 0 })
    await agent.stop()
    t.notOk(fs.existsSync(fileOf(agent)))
  })
})
