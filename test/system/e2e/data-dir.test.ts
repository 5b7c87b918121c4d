import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { startAgent, type AgentProcess } from '../../support/agent-process.js'
import { muster } from '../../support/muster.js'
import { mountSmallDisk } from '../../support/small-disk.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const put = (agent: AgentProcess, url: string, body: unknown): Promise<Response> =>
  agent.api(url, { method: 'PUT', body: typeof body === 'string' ? body : JSON.stringify(body) })

t.test('an agent with a damaged data directory fails to start and reports the damage and a remedy', async t => {
  const agent = await startAgent(t)
  t.equal((await put(agent, '/v1/kv/a', 'x')).status, 200)
  await agent.stop()
  const { dataDir } = agent
  const intact = `${dataDir}.whole`
  fs.cpSync(dataDir, intact, { recursive: true })
  const at = (name: string): string => path.join(dataDir, name)
  const pipe = (name: string) => (): void => {
    fs.rmSync(at(name), { force: true })
    spawnSync('mkfifo', [at(name)])
  }
  const cases: readonly [() => void, RegExp][] = [
    [
      () => {
        fs.truncateSync(at('store/data.mdb'), 0)
      },
      /^==> the store in \S+ is damaged: data\.mdb is empty \(0 bytes\)\n {4}replace .* with a backup; or move it away/,
    ],
    [
      () => {
        fs.rmSync(at('store/data.mdb'))
      },
      /^==> the store in \S+ is damaged: data\.mdb is missing/,
    ],
    [
      () => {
        fs.truncateSync(at('store/data.mdb'), 4096)
      },
      /^==> the store in \S+ is damaged: data\.mdb is truncated \(4096 bytes\)/,
    ],
    [
      () => {
        fs.writeFileSync(at('node-id'), '')
      },
      /^==> \S+node-id is empty\n {4}restore it from a backup, or delete it/,
    ],
    [
      pipe('node-id'),
      /^==> \S+node-id is a pipe \(FIFO\), where a small file is expected\n {4}put the file back, or move/,
    ],
    [pipe('registered/journal'), /^==> cannot use the data directory \S+: \S+journal is a pipe \(FIFO\)/],
    [pipe('checks/state/journal'), /^==> cannot use the data directory \S+: \S+journal is a pipe \(FIFO\)/],
    [pipe('config/last-good'), /^==> cannot use the data directory \S+: \S+last-good is a pipe \(FIFO\)/],
  ]
  for (const [damage, message] of cases) {
    fs.rmSync(dataDir, { recursive: true })
    fs.cpSync(intact, dataDir, { recursive: true })
    damage()
    const { code, err } = await muster([
      'agent',
      '-http-port=0',
      '-dns-port=0',
      '-bind=127.0.0.1',
      `-data-dir=${dataDir}`,
    ])
    t.equal(code, 1)
    t.match(err, message)
    t.notMatch(err, /^ +at /m, 'no stack trace')
  }
  fs.rmSync(dataDir, { recursive: true })
  fs.cpSync(intact, dataDir, { recursive: true })
  // An unreadable entry is skipped, and temporary files left by a kill are removed.
  fs.mkdirSync(at('services'))
  pipe('services/entry')()
  const leftovers = [
    'registered/journal.tmp',
    'services/1234.abcdtmp',
    'checks/x.tmp',
    'checks/state/journal.tmp',
    'config/last-good.tmp',
    'node-id.tmp',
    'role.json.tmp',
    'store/room.tmp',
  ].map(at)
  for (const file of leftovers) fs.writeFileSync(file, '{')
  const others = ['services/kept', 'notes.tmp'].map(at)
  for (const file of others) fs.writeFileSync(file, '{}')
  const again = await agent.restart()
  t.equal(await (await again.api('/v1/kv/a?raw')).text(), 'x')
  t.strictSame(
    leftovers.filter(file => fs.existsSync(file)),
    [],
  )
  t.strictSame(
    others.filter(file => !fs.existsSync(file)),
    [],
    'unrelated files are not removed',
  )
  await until('the skip is logged', () => /skipped an unreadable persisted entry.*a pipe/.test(again.output()))
  await again.stop()
  fs.rmSync(at('store'), { recursive: true })
  await t.rejects(agent.restart(), /this server has had data, but \S+ has no catalog/)
})

t.test('writes are rejected while the data directory is missing, and succeed again once it is back', async t => {
  const agent = await startAgent(t)
  t.equal((await put(agent, '/v1/kv/before', 'x')).status, 200)
  fs.renameSync(agent.dataDir, `${agent.dataDir}.away`)
  const rejected = await put(agent, '/v1/kv/lost', 'x')
  t.equal(rejected.status, 500)
  t.match(
    await rejected.text(),
    /is rejecting writes: its data\.mdb was removed or moved away, so writes would be lost/,
  )
  t.equal((await put(agent, '/v1/agent/service/register', { Name: 'web' })).status, 500)
  t.equal((await agent.api('/v1/kv/before')).status, 200, 'reads still succeed')
  await until('the error is logged', () => /\[ERROR\].*is rejecting writes/.test(agent.output()))
  fs.renameSync(`${agent.dataDir}.away`, agent.dataDir)
  t.equal((await put(agent, '/v1/kv/after', 'x')).status, 200)
  await until('the earlier registration is persisted', () =>
    fs.readFileSync(path.join(agent.dataDir, 'registered/journal'), 'utf8').includes('service web'),
  )
  await until('the recovery is logged', () => agent.output().includes('the store accepts writes again'))
})

t.test(
  'a registration on a full disk returns 500, is persisted once there is space, and survives a restart',
  { skip: process.getuid?.() === 0 ? false : 'mounting a small disk needs root' },
  async t => {
    const agent = await startAgent(t)
    await agent.stop()
    const services = path.join(agent.dataDir, 'registered')
    const spare = path.join(temporaryDirectory(t), 'filling')
    mountSmallDisk(t, services, '64k')
    const again = await agent.restart()
    fs.writeFileSync(spare, Buffer.alloc(100_000))
    t.not(spawnSync('cp', [spare, path.join(services, 'filling.tmp')]).status, 0, 'the disk is full')
    const rejected = await put(again, '/v1/agent/service/register', { Name: 'web', Port: 80 })
    t.equal(rejected.status, 500)
    t.match(await rejected.text(), /service web is registered, but would not survive a restart: .*no space left/)
    t.match(rejected.headers.get('x-muster-hint'), /the agent keeps retrying; free up disk space/)
    t.match(await (await again.api('/v1/agent/metrics?format=prometheus')).text(), /_agent_unsaved_entries 1\b/)
    t.ok(
      ((await (await again.api('/v1/agent/services')).json()) as Record<string, unknown>).web,
      'the service is registered in memory',
    )
    fs.rmSync(path.join(services, 'filling.tmp'))
    await until('the service is persisted', () => again.output().includes('all registrations are persisted again'))
    await again.stop('SIGKILL')
    const last = await again.restart()
    t.ok(((await (await last.api('/v1/agent/services')).json()) as Record<string, unknown>).web)
    await last.stop()
  },
)

t.test(
  'repeated large writes on a full disk return 503 and do not crash the agent',
  { skip: process.getuid?.() === 0 ? false : 'mounting a small disk needs root' },
  async t => {
    const agent = await startAgent(t)
    await agent.stop()
    mountSmallDisk(t, agent.dataDir, '6m')
    const again = await agent.restart()
    const filling = path.join(agent.dataDir, 'filling')
    t.throws(() => {
      fs.writeFileSync(filling, Buffer.alloc(6 * 1024 * 1024))
    }, /ENOSPC/)
    // Before 3.5.9, lmdb wrote its message about such a write past the end of a buffer, which often ended the process.
    const statuses = new Set<number>()
    for (let round = 0; round < 100; round++) {
      const responses = await Promise.all(
        [1, 2, 3].map(key => put(again, `/v1/kv/${round}/${key}`, 'v'.repeat(100_000))),
      )
      for (const response of responses) statuses.add(response.status)
      await Promise.all(responses.map(response => response.text()))
    }
    t.strictSame([...statuses], [503])
    fs.rmSync(filling)
    t.equal((await put(again, '/v1/kv/later', 'v')).status, 200)
    await again.stop()
  },
)
