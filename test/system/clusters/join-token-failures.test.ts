import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { copyLiveDirectory } from '../../support/copy-live-directory.js'
import { testKeys } from '../../support/identity.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import {
  addMachine,
  asOperator,
  createJoinToken,
  instances,
  read,
  secured,
  startFirstServer,
  tokensOf,
  waitForInstances,
  waitForReason,
} from './enrolling-cluster.js'

const giveToken = (machine: ClusterAgent, token: string): void => {
  fs.writeFileSync(path.join(machine.conf, 'join.token'), token)
}
const uses = async (server: ClusterAgent): Promise<readonly number[]> =>
  (await read<{ Used: number }[]>(server, '/v1/acl/join-tokens')).map(({ Used }) => Used)

void t.test(
  'an agent with a bad token serves nothing, reports the cause, and joins once it has a good one',
  async t => {
    const { cluster, server } = await startFirstServer(t)
    const other = await startFirstServer(t, { encrypt: testKeys.other })
    const once = await createJoinToken(server, '-uses=1')
    const revoked = await createJoinToken(server)
    t.match(await asOperator(server, 'join-token revoke', revoked), { code: 0 })
    await (await addMachine(cluster, 'first', { token: once })).start()
    await waitForInstances(server, 'first')
    const foreign = (await other.server.cli('join-token', 'generate', testKeys.other)).out
    const settings = { retry_join: [server.address], acl: { default_policy: 'allow' } }
    const machine = await (await addMachine(cluster, 'second', { token: '', settings })).start()

    for (const [token, reason] of [
      ['', /join.token is empty/],
      [Buffer.from(once, 'utf16le').toString(), /join.token cannot be read: .*NUL.*save it as UTF-8/],
      [once.slice(0, -1), /is incomplete or damaged.*use the complete output/s],
      [once, /is used up: it was for one machine.*muster join-token create/s],
      [revoked, /do not know this join token: it was revoked.*muster join-token create/s],
      [await createJoinToken(server, '-ttl=1ms'), /expired at .*muster join-token create/s],
      [await createJoinToken(server, '-node-prefix=db-'), /name starts with "db-", but this node is second/],
      [foreign, /it is in another cluster/],
    ] as const) {
      giveToken(machine, token)
      await waitForReason(machine, reason)
    }
    t.equal((await machine.dig('web.service.consul')).status, 'SERVFAIL')
    for (const target of ['agent/services', 'agent/self', 'catalog/nodes', 'kv/?keys'])
      t.notMatch(await machine.api(`/v1/${target}`).then(async one => `${one.status} ${await one.text()}`), /^200 .../)
    t.notOk((await machine.api('/v1/agent/service/register', { method: 'PUT', body: '{"Name":"x"}' })).ok)

    // As Windows PowerShell writes it.
    const good = await createJoinToken(server)
    fs.writeFileSync(path.join(machine.conf, 'join.token'), Buffer.from(`\uFEFF${good}\r\n`, 'utf16le'))
    await waitForInstances(server, 'first', 'second')
    t.notMatch(machine.output, /muster1_client_[\w-]{20}/)
  },
)

void t.test('a machine that loses the response, reboots or is cloned spends one use for each name', async t => {
  const { cluster, server } = await startFirstServer(t)
  const token = await createJoinToken(server, '-uses=2')
  const machine = await addMachine(cluster, 'original', { token })
  server.pause()
  await machine.start()
  const pending = path.join(machine.dataDir, 'enrollment-pending.json')
  const secrets = await until('the secrets are persisted before a server has them', () => fs.readFileSync(pending))
  server.resume()
  await waitForInstances(server, 'original')
  const tokens = await tokensOf(server, 'original')

  await machine.stop('SIGKILL')
  fs.rmSync(path.join(machine.dataDir, 'enrollment.json'))
  fs.writeFileSync(pending, secrets)
  await machine.start()
  await until('it has enrolled again', () => !fs.existsSync(pending))
  await until('it is ready', async () => (await machine.cli('ready')).code === 0)
  await machine.stop()
  await waitForInstances(server)
  await machine.start()
  await waitForInstances(server, 'original')
  t.strictSame([await uses(server), await tokensOf(server, 'original')], [[1], tokens])

  const clone = await addMachine(cluster, 'clone', { token })
  copyLiveDirectory(machine.dataDir, clone.dataDir)
  await clone.start()
  await waitForInstances(server, 'clone', 'original')
  t.strictSame([await uses(server), await tokensOf(server, 'original')], [[2], tokens])
})

void t.test('a restore retains machines and removals, and names the join token that it revives', async t => {
  const { cluster, server } = await startFirstServer(t)
  const token = await createJoinToken(server)
  const snapshot = path.join(temporaryDirectory(t), 'backup.snap')
  t.match(await asOperator(server, 'snapshot save', snapshot), { code: 0 })
  const automatic = await (await addMachine(cluster, 'automatic', { token })).start()
  const manual = await (await addMachine(cluster, 'manual')).start()
  t.match(await manual.cli('join', token), { code: 0 })
  t.match(await manual.cli('join', token), { code: 0, out: 'This agent is a client agent in that cluster already.' })
  await waitForInstances(server, 'automatic', 'manual')

  const tokens = await tokensOf(server, 'manual')
  const [{ ID }] = await read<[{ ID: string }]>(server, '/v1/acl/join-tokens')
  t.match(await asOperator(server, 'join-token revoke', ID), { code: 0 })
  t.match(await asOperator(manual, 'snapshot restore', '-acl', snapshot), {
    code: 0,
    err: `join token valid again: ${ID}`,
  })
  t.strictSame(await tokensOf(server, 'manual'), tokens)
  t.match(JSON.stringify(await read(server, '/v1/agent/problems')), new RegExp(`acl-tokens-revived.*${ID}`))

  t.match(await asOperator(server, 'remove', 'automatic'), { code: 0 })
  t.match(await asOperator(server, 'snapshot restore', '-acl', snapshot), { code: 0 })
  await waitForReason(automatic, /was removed from the cluster, and the join token \w+ was created before/)
  t.strictSame(await instances(server), ['manual'])
  giveToken(automatic, await createJoinToken(server))
  await waitForInstances(server, 'automatic', 'manual')
})

void t.test('kinds of join tokens', async t => {
  const { cluster, server } = await startFirstServer(t)

  await t.test('the join token of a server is limited', async t => {
    for (const flag of ['-ttl=0', '-ttl=25h', '-uses=0', '-uses=10', '-ephemeral'])
      t.match(await asOperator(server, 'join-token create', '-server', flag), { code: 1, err: /a server/ }, flag)
    t.match(await asOperator(server, 'join-token create', '-node-prefix='), { code: 1, err: '-node-prefix is empty' })
    t.match(JSON.parse(await createJoinToken(server, '-server', '-format=json')), { Token: /^muster1_server_/ })
    const { out } = await asOperator(server, 'join-token list', '-format=json')
    const [listed] = JSON.parse(out) as { Uses: number; CreateTime: string; ExpirationTime: string }[]
    t.strictSame(
      [listed?.Uses, Date.parse(listed?.ExpirationTime ?? '') - Date.parse(listed?.CreateTime ?? '')],
      [1, 3_600_000],
    )
  })

  await t.test('the tokens of an ephemeral machine go when it is reaped, and it can then return', async t => {
    const machine = await (
      await addMachine(cluster, 'n1', { token: await createJoinToken(server, '-ephemeral') })
    ).start()
    await waitForInstances(server, 'n1')
    await machine.stop()
    t.equal((await tokensOf(server, 'n1')).length, 3)
    t.match(await asOperator(server, 'force-leave', '-prune', 'n1'), { code: 0 })
    await until('its tokens are deleted', async () => (await tokensOf(server, 'n1')).length === 0)
    await machine.start()
    await waitForInstances(server, 'n1')
    await machine.stop()
    await waitForInstances(server)
  })

  await t.test('a key rotation names the join tokens that it invalidates, and enrolled machines follow it', async t => {
    const token = await createJoinToken(server, '-description=launch template')
    const machine = await (await addMachine(cluster, 'before', { token })).start()
    await waitForInstances(server, 'before')
    const key = randomBytes(32).toString('base64')
    t.match(await asOperator(server, 'keyring', `-install=${key}`), { code: 0 })
    for (const flag of [`-use=${key}`, `-remove=${testKeys.one}`])
      t.match(await asOperator(server, 'keyring', flag), { code: 0, err: /\(launch template\) is for a previous key/ })
    t.match((await asOperator(server, 'join-token list')).out, /key-rotated/)
    await machine.stop()
    await waitForInstances(server)
    await machine.start()
    const late = await (await addMachine(cluster, 'after', { token })).start()
    await waitForReason(late, /or the key was rotated.*muster join-token create/s)
    giveToken(late, await createJoinToken(server))
    await waitForInstances(server, 'after', 'before')
  })
})

void t.test('join tokens need ACLs and encryption', async t => {
  const cluster = newCluster(t)
  for (const [name, settings, err] of [
    ['plaintext', { acl: secured.acl }, /this server has no encryption key/],
    ['open', { encrypt: secured.encrypt }, /ACL support disabled/],
    ['lenient', { ...secured, encrypt_verify_incoming: false }, /a cluster that rejects plaintext/],
  ] as const) {
    const server = await cluster.add({ name, role: 'server', expect: 1, conf: { 'a.json': settings } })
    await server.start()
    await server.cli('ready', '-wait=1m')
    t.match(await asOperator(server, 'join-token create'), { code: 1, out: /^$/, err })
  }
})
