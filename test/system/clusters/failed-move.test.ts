import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { maxRequestBytes } from '../../../src/store/etcd/supervisor/index.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'

const untilLogged = (agent: ClusterAgent, text: string) =>
  until(`${agent.name} logs "${text}"`, () => agent.output.includes(text))

async function valueOn(agent: ClusterAgent, key: string): Promise<string> {
  const read = async () => {
    const response = await agent.api(`/v1/kv/${key}?raw`)
    return response.ok && response.text()
  }
  return until(`${agent.name} serves ${key}`, read)
}

/** Starts a single server with a key. Its etcd is a script that `setEtcd` replaces. */
async function single(t: Test) {
  const cluster = newCluster(t)
  const program = path.join(temporaryDirectory(t), 'etcd')
  const setEtcd = (before: string): void => {
    fs.writeFileSync(program, `#!/bin/sh\n${before}\nexec etcd "$@"\n`, { mode: 0o755 })
  }
  setEtcd('')
  const conf = { 'a.json': { store: { etcd: { program } }, limits: { kv_max_value_size: 16_000_000 } } }
  const first = await (await cluster.add({ name: 'first', role: 'server', expect: 1, conf })).start()
  await until('it accepts writes', async () => (await first.put('/v1/kv/small', 'here')) === 'true')
  const flags = [`-retry-join=${first.address}`, '-retry-interval=1s']
  const join = async (expect?: number) =>
    (await cluster.add({ name: 'second', role: 'server', flags, ...(expect && { expect }) })).start()
  return { first, setEtcd, join }
}

const putLarge = (agent: ClusterAgent, bytes: number) => agent.put('/v1/kv/large', 'x'.repeat(bytes))

for (const [cause, script, bytes, reason] of [
  ['etcd exits', '[ "$1" = --version ] || exit 1', 0, 'its move to etcd failed'],
  ['etcd runs once and then fails', '[ -e "$0.ran" ] && exit 1; touch "$0.ran"', 0, 'its move to etcd failed'],
  ['a value is slightly too large', '', maxRequestBytes - 1, 'its move to etcd failed: the entry'],
] as const)
  t.test(`a single server rolls back its LMDB-to-etcd migration if ${cause}, and migrates after a fix`, async t => {
    const { first, setEtcd, join } = await single(t)
    await putLarge(first, bytes)
    setEtcd(script)
    const second = await join()
    await untilLogged(second, reason)
    t.equal(await valueOn(first, 'small'), 'here')
    t.equal(await putLarge(first, 1), 'true')

    setEtcd('')
    await first.stop()
    await first.start()
    t.equal(await valueOn(second, 'large'), 'x')
  })

t.test(
  "a value too large for etcd blocks a single server's LMDB-to-etcd migration until the value is replaced",
  async t => {
    const { first, join } = await single(t)
    await putLarge(first, maxRequestBytes)
    const second = await join()
    await untilLogged(second, `has ${maxRequestBytes} bytes`)
    t.notMatch(first.output, 'restarting to move the catalog')
    await putLarge(first, 1)
    t.equal(await valueOn(second, 'small'), 'here')
  },
)

t.test(
  'a single server whose data fails to import into a new cluster serves that data again with bootstrap_expect 1',
  async t => {
    const { first, join } = await single(t)
    await putLarge(first, maxRequestBytes)
    await first.stop()
    first.expect = 2
    await first.start()
    const second = await join(2)
    await untilLogged(first, 'is too large for etcd')
    await Promise.all([first.crash(), second.stop()])
    first.expect = 1
    await first.start()
    t.equal(await valueOn(first, 'small'), 'here')
    t.notMatch(fs.readFileSync(path.join(first.dataDir, 'servers.json'), 'utf8'), 'decided')
  },
)
