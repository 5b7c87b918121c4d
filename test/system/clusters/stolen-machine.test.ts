// @requires own-network
import t, { type Test } from 'tap'
import { expected, free } from '../../http/access/command-permissions.js'
import { startCapture } from '../../support/capture.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { newCluster } from '../../support/cluster.js'
import { commandLine } from '../../support/command-line.js'
import { startNetwork } from '../../support/net.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { pages } from '../../ui/stories/pages.js'
import { startBrowser, visit } from '../../ui/support/browser.js'

const management = '5ec2e700-0000-4000-8000-000000004711'
const acl = { enabled: true, default_policy: 'deny' }
const shared = { ui_config: { enabled: true }, disable_remote_exec: false, performance: { leave_drain_time: '0s' } }

/** The commands that use `?node=`, with a part of their output. */
const forOtherNode = [
  [['explain', 'web'], /Declared: .*web\.json/],
  [['services', 'deregister', '-id=web', '-node=box'], /Deregistered/],
] as const

/** The first two do not end by themselves. The others end the agent, so they run last. */
const skipped = ['agent', 'check', 'leave', 'stop']

const asOperator = (t: Test, { address }: ClusterAgent, args: readonly string[], cwd = temporaryDirectory(t)) =>
  commandLine(args, { cwd, env: { MUSTER_HTTP_ADDR: `${address}:8500`, CONSUL_HTTP_TOKEN: management } })

async function useEveryPage(t: Test, agents: readonly ClusterAgent[]): Promise<void> {
  const browser = await startBrowser(t)
  for (const { address } of agents) {
    const { page, go } = await visit(browser, { http: 8500 }, { host: address })
    await page.evaluate(`sessionStorage.setItem('muster-token', '${management}')`)
    await page.reload()
    for (const hash of [...pages.map(([, hash]) => hash), '#/access', '#/nodes/box', '#/services/web']) {
      await go(hash)
      await page.getByRole('heading', { level: 1 }).first().waitFor()
    }
    await page
      .getByText(/web\.json:\d/)
      .first()
      .waitFor()
    await page.getByText('Recent changes').first().waitFor()
    await page.close()
  }
}

// Without encryption, the capture shows all that the agent receives.
t.test('no command or page that is used through another agent sends its token to a client agent', async t => {
  const network = await startNetwork(t, 3)
  const [first, second, third] = network.hosts
  const capture = await startCapture(t, network, `dst host ${third?.address ?? ''}`)
  const cluster = newCluster(t)
  // The other agents also have the token as their own, as many do that were set up by hand.
  const trusted = { ...shared, acl: { ...acl, tokens: { agent: management, default: management } } }
  const initial = { 'agent.json': trusted, 'root.json': { acl: { tokens: { initial_management: management } } } }
  const server = await (
    await cluster.add({ name: 'n1', role: 'server', expect: 1, host: first, conf: initial })
  ).start()
  const tokens = await until('the client agent has tokens', async () => {
    const { code, out } = await asOperator(t, server, ['acl', 'agent-tokens', '-node=box'])
    return code === 0 && out
  })
  const flags = [`-retry-join=${server.address}`]
  const web = { service: { name: 'web', port: 80, check: { tcp: `${server.address}:8301`, interval: '1s' } } }
  const conf = { 'agent.json': { ...shared, acl, reject_api_overrides: false }, 'tokens.json': tokens, 'web.json': web }
  const through = await cluster.add({
    name: 'n2',
    role: 'client',
    host: second,
    flags,
    conf: { 'agent.json': trusted },
  })
  const stolen = await cluster.add({ name: 'box', role: 'client', host: third, flags, conf })
  await Promise.all([through.start(), stolen.start()])
  const isRegistered = async () => (await through.get<unknown[]>('/v1/health/service/web?passing')).length === 1
  await until('web is registered', isRegistered)

  await useEveryPage(t, [server, through])
  for (const agent of [server, through]) {
    for (const enable of [true, false]) {
      const target = `/v1/agent/service/maintenance/web?node=box&enable=${enable}&token=${management}`
      t.equal((await agent.api(target, { method: 'PUT' })).status, 200)
    }
    for (const [args, output] of forOtherNode) t.match((await asOperator(t, agent, args)).out, output, args.join(' '))
    t.match(await asOperator(t, agent, ['join', stolen.address]), { code: 0 })
    await stolen.stop()
    await stolen.start()
    await until('web is registered again', isRegistered)
  }
  for (const agent of [through, server]) {
    const cwd = temporaryDirectory(t)
    for (const name of [...free, ...Object.keys(expected)].filter(one => !skipped.includes(one))) {
      const args = (expected[name]?.[0] ?? []).map(arg => arg.replace('127.0.0.1:PORT', `${server.address}:8500`))
      await asOperator(
        t,
        agent,
        [...name.split(' '), ...args.map(arg => arg.replace('192.0.2.9', stolen.address))],
        cwd,
      )
    }
  }
  t.match(await asOperator(t, through, ['leave']), { code: 0 })
  t.match(await asOperator(t, server, ['stop']), { code: 0 })

  const received = Buffer.concat(await capture.stop())
  t.ok(received.includes('muster-decision'), 'the capture has the forwarded requests')
  t.notOk(received.includes(management))
})
