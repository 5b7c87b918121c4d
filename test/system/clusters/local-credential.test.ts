// @requires root
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { program } from '../../support/agent-process.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { commandLine } from '../../support/command-line.js'
import { isListening } from '../../support/listening.js'
import { run } from '../../support/run.js'
import { until } from '../../support/until.js'

const management = '10000000-0000-4000-8000-000000000001'
const encrypt = Buffer.alloc(32, 7).toString('base64')
const tokens = { agent: management, config_file_service_registration: management, dns: management }
const acl = { enabled: true, default_policy: 'deny', tokens }
const serverSettings = { encrypt, acl: { ...acl, tokens: { ...tokens, initial_management: management } } }
const service = (name: string) => ({ service: { name, check: { name: 'alive', ttl: '1h', status: 'passing' } } })

const cli = ({ url }: ClusterAgent, ...args: readonly string[]) => commandLine(args, { env: { MUSTER_HTTP_ADDR: url } })

t.test('the local credential in a cluster', async t => {
  const cluster = newCluster(t)
  const conf = { 'a.json': serverSettings, 'db.json': service('db') }
  const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, conf })).start()
  const join = { retry_join: [server.address], retry_interval: '1s' }
  const client = await cluster.add({ name: 'c1', role: 'client', conf: { 'web.json': service('web') } })
  client.write('a.json', { ...join, encrypt, acl })
  await client.start()
  for (const name of ['web', 'db'])
    await until(`${name} is in DNS`, async () => (await cli(client, 'explain', name)).code === 0)

  const operate = async (t: Test, agent: ClusterAgent, name: string): Promise<void> => {
    for (const [args, out] of [
      [['services'], new RegExp(`${name} .* passing`)],
      [['reload'], /./],
      [['maint', '-enable', `-service=${name}`], /now enabled/],
      [['maint'], new RegExp(`ID: +${name}`)],
      [['maint', '-disable', `-service=${name}`], /now disabled/],
    ] as const) {
      const startedAt = performance.now()
      t.match(await cli(agent, ...args), { code: 0, out }, args.join(' '))
      const ms = Math.round(performance.now() - startedAt)
      // A server waits until its declarations are written.
      if (agent === client || args[0] !== 'reload') t.ok(ms < 10_000, `${args.join(' ')} waits for no server: ${ms} ms`)
    }
    t.match(await cli(agent, 'checks'), { out: new RegExp(`${agent.name} +${name} +alive +passing`) })
  }
  const problemsOf = async (agent: ClusterAgent): Promise<string> => {
    const headers = {
      'X-Muster-Local-Credential': fs.readFileSync(path.join(agent.dataDir, 'local-credential'), 'utf8').trim(),
    }
    return (await agent.api('/v1/agent/problems', { headers })).text()
  }

  await t.test('root operates a client agent', t => operate(t, client, 'web'))

  await t.test("no agent's credential changes another node, directly or by forwarding", async t => {
    for (const owner of [client, server]) {
      const credential = fs.readFileSync(path.join(owner.dataDir, 'local-credential'), 'utf8').trim()
      const init = { method: 'PUT', headers: { 'X-Muster-Local-Credential': credential } }
      for (const target of ['deregister/db?node=s1', 'maintenance/db?node=s1&enable=true'])
        t.equal((await client.api(`/v1/agent/service/${target}`, init)).status, 403, `${owner.name}: ${target}`)
    }
  })

  await t.test('the error for another user names who can use it', async t => {
    // The agent first tried to resolve the anonymous token before it had a server.
    await until('the anonymous token is resolved', async () =>
      (await client.api('/v1/agent/self')).headers.get('x-muster-hint')?.startsWith('a request without a token'),
    )
    const asNobody = ['--reuid=65534', '--regid=65534', '--clear-groups', process.execPath, program, 'reload']
    const result = await run('setpriv', asNobody, {
      env: { MUSTER_HTTP_ADDR: client.url, NODE_OPTIONS: '', HOME: '/' },
    })
    t.match(result, { code: 1, err: /403.*run this command as root or as the agent's user/s })
  })

  await t.test('root enrolls an agent that denies everything while it waits for a join token', async t => {
    const waiting = await cluster.add({ name: 'c2', role: 'client' })
    waiting.write('a.json', { join_token_file: path.join(waiting.conf, 'missing.token') })
    await waiting.start()
    const { out: token } = await cli(server, 'join-token', 'create', `-token=${management}`)
    t.match(await cli(waiting, 'join', '-token=', token.trim()), { code: 1, err: /Permission denied/ })
    t.match(await cli(waiting, 'join', token.trim()), { code: 0, out: /Joined/ })
    t.match(await cli(waiting, 'reload'), { code: 0 })
  })

  await t.test('a reload does not wait for a hanging server to decide on a denied service', async t => {
    const isDenied = async (): Promise<boolean> => (await problemsOf(client)).includes('-denied"')
    client.write('denied.json', { service: { name: 'denied', token: 'unknown' } })
    await until('the service is denied', isDenied)
    server.pause()
    const logged = client.output.length
    t.match(await cli(client, 'reload'), { code: 1, err: /the servers deny entries/ })
    t.notMatch(client.output.slice(logged), /failed to sync/, 'the request to the server has not timed out')
    server.resume()
    fs.rmSync(path.join(client.conf, 'denied.json'))
    await until('nothing is denied', async () => !(await isDenied()))
  })

  await t.test('root operates a client agent whose server hangs', async t => {
    // The client agent has not resolved this token yet.
    const body = JSON.stringify({ Token: management.replace(/1$/, '9') })
    server.pause()
    // The new token also starts a sync, which then waits for the server.
    await client.put(`/v1/agent/token/default?token=${management}`, body)
    await operate(t, client, 'web')
    t.match(await cli(client, 'explain', 'db'), { code: 0 })
  })

  await t.test('root operates a client agent that has started without a server', async t => {
    await server.crash()
    await client.stop('SIGKILL')
    await client.start()
    await operate(t, client, 'web')
    t.match(await cli(client, 'checks'), { code: 1, err: /^Only the checks of this agent are shown/ })
    t.match(await cli(client, 'explain', 'db'), { code: 0 })
    t.match(await cli(client, 'join', server.address), { code: 1, err: /Failed to join .*ECONNREFUSED/ }, 'not a 403')
    await until('the problem is listed', async () => (await problemsOf(client)).includes('"error"'))
  })

  await t.test('root operates a server that has no leader', async t => {
    const alone = await cluster.add({ name: 's2', role: 'server', expect: 3, conf })
    // It never counts as started, because requests without a token wait for a leader.
    alone.start().catch(() => undefined)
    await until('it listens', () => isListening(alone.address, 8500))
    await operate(t, alone, 'db')
    t.match(await problemsOf(alone), /^\[/)
  })
})
