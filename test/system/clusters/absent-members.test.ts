import t from 'tap'
import { memberStatus, newCluster, type MemberEntry } from '../../support/cluster.js'
import { until } from '../../support/until.js'
import { startBrowser } from '../../ui/support/browser.js'

const root = '11111111-2222-4333-8444-555555555555'
const shared = { encrypt: Buffer.alloc(32, 7).toString('base64'), performance: { leave_drain_time: '0s' } }
const acl = (tokens: object) => ({ enabled: true, default_policy: 'allow', tokens })

void t.test(
  'a restarting agent or one that cannot send heartbeats stays passing, and the CLI and UI show why it is silent',
  async t => {
    const cluster = newCluster(t)
    const conf = { 'a.json': { ...shared, acl: acl({ initial_management: root }) } }
    const server = await (await cluster.add({ name: 's1', role: 'server', expect: 1, flags: ['-ui'], conf })).start()
    await cluster.leader()
    const token = JSON.parse(await server.put(`/v1/acl/token?token=${root}`, {})) as Record<string, string>
    const client = async (name: string, settings: object) => {
      const service = { name: 'web', port: 80, check: { ttl: '1h', status: 'passing' } }
      const conf = { 'a.json': { ...shared, acl: acl({}), service, ...settings } }
      return (await cluster.add({ name, role: 'client', flags: [`-retry-join=${server.address}`], conf })).start()
    }
    const [revoked, restarted, drained] = await Promise.all([
      client('revoked', { acl: acl({ agent: token.SecretID }) }),
      client('restarted', { restart_grace: '5m' }),
      client('drained', { restart_grace: '3s', leave_after_restart_grace: true }),
    ])
    const instances = async () =>
      (await server.get<{ Node: { Node: string } }[]>('/v1/health/service/web?passing')).map(({ Node }) => Node.Node)
    const member = async (name: string) =>
      (await server.get<(MemberEntry & { Absence?: { Reason: string } })[]>('/v1/agent/members')).find(
        ({ Name }) => Name === name,
      )
    await until('all are registered', async () => (await instances()).length === 3)
    for (const agent of [revoked, restarted]) await agent.put('/v1/session/create')

    t.strictSame(await Promise.all([restarted.stop('SIGUSR2'), drained.stop('SIGUSR2')]), [1, 1])
    await server.api(`/v1/acl/token/${token.AccessorID}?token=${root}`, { method: 'DELETE' })
    await until(
      'the agent without a token is silent',
      async () => (await member('revoked'))?.Absence?.Reason === 'silent',
    )
    await until('the grace has ended', async () => (await member('drained'))?.Status !== memberStatus.alive)
    t.equal((await member('drained'))?.Status, memberStatus.left, 'the drained node leaves', { log: drained.output })
    t.strictSame(await instances(), ['restarted', 'revoked'])

    const { out } = await server.cli('members')
    t.match(out, /^restarted: restarting since \d{4}-.*; the results of its checks may be outdated$/m)
    t.match(out, /^revoked: not in contact with a server since \d{4}-/m)
    t.match((await server.cli('explain', 'web')).out, /^Note: the agent of revoked is not in contact with a server/m)
    t.match(await (await server.api('/metrics')).text(), /^consul_cluster_silent_members 1$/m)
    await revoked.put('/v1/agent/check/fail/service:web')
    const page = await (await startBrowser(t)).newPage()
    page.setDefaultTimeout(120_000)
    await page.goto(`${server.url}/ui/`)
    await page.getByRole('link', { name: /revoked is not in contact with a server/ }).waitFor()
    await page.getByRole('row', { name: /restarted.*alive.*restarting/ }).waitFor()

    await until('a probe has brought the failure', async () => !(await instances()).includes('revoked'))

    await restarted.start()
    await revoked.put(`/v1/agent/token/agent?token=${root}`, { Token: root })
    for (const name of ['restarted', 'revoked'])
      await until(`${name} is back`, async () => (await member(name))?.Absence === undefined)
    t.equal((await server.get<unknown[]>('/v1/session/list')).length, 2)
    t.notMatch(server.output, /new=failed/)
  },
)
