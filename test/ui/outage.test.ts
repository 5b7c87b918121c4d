import t from 'tap'
import { startCluster } from '../support/cluster.js'
import { until } from '../support/until.js'
import { accessibilityViolations, screenshot, startBrowser, visit } from './support/browser.js'
import { follow, logIn, management } from './support/site.js'

const browser = await startBrowser(t)

void t.test('without a quorum, every page of the web UI shows the last data and reports that it is old', async t => {
  const tokens = { initial_management: management, default: management }
  const cluster = await startCluster(t, {
    servers: 3,
    clients: 1,
    flags: ['-ui'],
    conf: {
      'acl.json': { acl: { enabled: true, default_policy: 'deny', tokens } },
      'web.json': { service: { name: 'web' } },
    },
  })
  const [survivor, ...others] = cluster.servers
  const [client] = cluster.clients
  if (survivor === undefined || client === undefined) throw new Error('the cluster is incomplete')
  await client.put('/v1/kv/flag', 'on')
  await until('web is synced', async () => (await client.get<unknown[]>('/v1/health/service/web')).length === 4)
  const open = async (host: string, width: number) => {
    const { page } = await visit(browser, { http: 8500 }, { host, path: '/ui/#/access' })
    await page.setViewportSize({ width, height: 760 })
    await logIn(page, management)
    await follow(page, '#/services/web')
    await page.getByText('4 instances, all passing').waitFor()
    return page
  }
  const ofClient = await open(client.address, 375)
  const pages = [await open(survivor.address, 1280), ofClient]

  await Promise.all(others.map(server => server.crash()))
  for (const page of pages) {
    const notice = page.getByRole('alert').filter({ hasText: /no leader\. The data shown is old \(last confirmed at/ })
    await notice.waitFor()
    await page.reload()
    for (const [hash, shown] of [
      ['#/services/web', 'on s2'],
      ['#/services', '4 of 4 healthy'],
      ['#/nodes', '4 nodes'],
      ['#/kv', 'flag'],
      ['#/access/tokens', 'Master Token'],
      ['#/', 'Members'],
    ] as const) {
      await follow(page, hash)
      await page.getByText(shown).first().waitFor()
      await notice.waitFor()
      await screenshot(page, `outage-${hash.replaceAll(/\W/g, '')}-${page.viewportSize()?.width}`)
    }
    await page.getByRole('row', { name: /^s2 unknown/ }).waitFor()
    await page.getByText('4 alive when writes stopped').waitFor()
    await screenshot(page, `outage-summary-${page.viewportSize()?.width}`)
    t.strictSame(await accessibilityViolations(page), [])
  }

  await survivor.crash()
  await ofClient.getByText('This agent cannot reach a server. The data shown is old').waitFor()
  await Promise.all(cluster.servers.map(server => server.start()))
  await ofClient.locator('.stale-note').waitFor({ state: 'detached' })
  await ofClient.getByRole('row', { name: /^s2 alive/ }).waitFor()
})
