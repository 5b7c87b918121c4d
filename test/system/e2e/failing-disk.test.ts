import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { muster, musterProcess } from '../../support/muster.js'
import { fillDisk, makeReadOnly, mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const token = randomUUID()

const request = (agent: AgentProcess, url: string, body?: string): Promise<Response> =>
  agent.api(url, { headers: { 'x-consul-token': token }, ...(body !== undefined && { method: 'PUT', body }) })

const textOf = async (agent: AgentProcess, url: string): Promise<string> => (await request(agent, url)).text()

const command = (agent: AgentProcess, ...args: string[]) =>
  muster([...args, `-http-addr=127.0.0.1:${agent.http}`, `-token=${token}`])

/** A single server with ACLs, a key and a TTL check. Its data directory and its pid file are on a small disk. */
async function setUp(t: Test) {
  const disk = temporaryDirectory(t)
  mountSmallDisk(t, disk, '8m')
  const pidFile = path.join(disk, 'pid')
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: token, default: token } }
  const agent = await startAgent(t, {
    conf: { 'main.json': { acl, service: { name: 'web', check: { ttl: '1h', status: 'passing' } } } },
    flags: [`-data-dir=${path.join(disk, 'data')}`, `-pid-file=${pidFile}`],
  })
  await request(agent, '/v1/kv/old', '1')
  return { disk, pidFile, agent }
}

async function assertServesReads(t: Test, agent: AgentProcess): Promise<void> {
  t.equal(await textOf(agent, '/v1/kv/old?raw'), '1')
  t.match(await textOf(agent, '/v1/health/service/web?passing'), '"web"')
  const levels = ['started', 'serving', 'writable'].map(level => command(agent, 'ready', `-level=${level}`))
  t.strictSame(
    (await Promise.all(levels)).map(({ code }) => code),
    [0, 0, 1],
  )
  t.equal((await request(agent, '/v1/operator/autopilot/health')).status, 429)
  t.match((await command(agent, 'status')).out, /0 of 1 are healthy.*n1 cannot write to its store/)
}

const recovers = (agent: AgentProcess): Promise<true> =>
  until(
    'the problems end',
    async () => !/write-failed|store-unwritable/.test(await textOf(agent, '/v1/agent/problems')),
  )

t.test('a single server applies TTL reports on a full disk, restarts there, and recovers by itself', async t => {
  const { disk, pidFile, agent } = await setUp(t)
  const free = fillDisk(disk)
  t.equal((await request(agent, '/v1/kv/large', 'x'.repeat(400_000))).status, 503)
  await assertServesReads(t, agent)
  const report = JSON.stringify({ Status: 'warning', Output: 'x'.repeat(4096) })
  t.equal((await request(agent, '/v1/agent/check/update/service:web', report)).status, 200)
  t.match(await textOf(agent, '/v1/agent/checks'), '"warning"')
  await until('the report is a problem', async () =>
    /write-failed.*ENOSPC/.test(await textOf(agent, '/v1/agent/problems')),
  )
  await agent.stop()
  fillDisk(disk)
  const again = await agent.restart()
  t.equal(await textOf(again, '/v1/kv/old?raw'), '1')
  t.match(await textOf(again, '/v1/agent/problems'), `cannot write ${pidFile}: ENOSPC`)
  free()
  await until('the pid file is written', () => fs.readFileSync(pidFile, 'utf8') === `${again.child.pid}\n`)
})

t.test('a single server starts on a read-only disk, and applies its files once the disk is writable', async t => {
  const { disk, agent } = await setUp(t)
  await agent.stop('SIGKILL')
  const repair = makeReadOnly(disk)
  writeConf(path.join(agent.conf, 'new.json'), { service: { name: 'new' }, advertise_addr: '127.0.0.2' })
  const again = await agent.restart()
  await assertServesReads(t, again)
  t.match(await textOf(again, '/v1/agent/local-credential'), /"WriteError":"EROFS/)
  repair()
  t.notMatch(await textOf(again, '/v1/agent/local-credential'), 'WriteError')
  await recovers(again)
  await until('the service is synced', async () =>
    (await textOf(again, '/v1/catalog/service/new')).includes('127.0.0.2'),
  )
  t.equal((await command(again, 'ready')).code, 0)
})

t.test('a first start on a full disk names the file that it needs, and the remedy', async t => {
  const disk = temporaryDirectory(t)
  mountSmallDisk(t, disk, '64k')
  fillDisk(disk)
  const flags = ['-server=false', '-bind=127.0.0.1', '-http-port=0', '-dns-port=0', `-data-dir=${disk}`]
  const { code, err } = await musterProcess(['agent', ...flags])
  t.equal(code, 1)
  t.match(err, /^==> cannot write \S+node-id: ENOSPC.*\n {4}free up space/)
})
