import path from 'node:path'
import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { version } from '../../../src/version.js'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { testCa } from '../../support/test-ca.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { startWebServer } from '../../support/web-server.js'
import { accessibilityViolations, screenshot, visit } from '../support/browser.js'

/** Each page's name, its URL fragment, and a text that it shows once it has loaded. */
export const pages = [
  ['overview', '#/', 'Members'],
  ['services', '#/services', 'batch'],
  ['service', '#/services/shop', 'Recent changes'],
  ['nodes', '#/nodes', 'Servers of all datacenters'],
  ['node', '#/nodes/n1', 'Services on this node'],
  ['changes', '#/changes', 'batch on outside'],
  ['kv', '#/kv', 'locks/'],
  ['key', '#/kv?key=locks/cron', 'held by session'],
  ['new-key', '#/kv?new=1', 'Save'],
  ['sessions', '#/sessions', 'locks/cron'],
  ['queries', '#/queries', 'near-shop'],
  ['events', '#/events', 'deploy'],
  ['files', '#/files', 'Did you mean'],
  ['templates', '#/templates', 'key "shop/banner"'],
  ['reloads', '#/files/reloads', 'start'],
  ['plan', '#/files/plan', 'A reload would change nothing'],
  ['settings', '#/files/settings', 'acl.enabled'],
] as const

const wide = { width: 1280, height: 860 }
const narrow = { width: 360, height: 860 }

/** After a resize, lists are laid out again in the first frame and are stable in the second. */
const widthOfNextFrame = `new Promise(resolve => {
  requestAnimationFrame(() => requestAnimationFrame(() => resolve(document.documentElement.scrollWidth)))
})`

const clippedRemedies = `[...document.querySelectorAll('.problems .more:has(.remedy)')]
  .filter(one => one.scrollWidth > one.clientWidth).length`

/**
 * Every page is accessible, fits a narrow window, and sends requests only to the agent.
 */
export async function allPages(t: Test, browser: Browser): Promise<void> {
  const { agent, client } = await busyAgents(t)
  const { page, errors, go } = await visit(browser, agent)
  await page.getByText(/the certificate in conf\/n1.pem expires at/).waitFor()
  await page.getByText('cart has 0 of 1 healthy instances').waitFor()
  await page.getByText(/^set "recursors"/).waitFor()
  t.equal(await page.evaluate<number>(clippedRemedies), 0, 'each remedy is shown in full')
  for (const [noun, path] of [
    ['nodes', '/v1/catalog/nodes'],
    ['checks', '/v1/health/state/any'],
  ] as const) {
    const { length } = (await (await agent.api(path)).json()) as readonly unknown[]
    await page.getByRole('link', { name: `${length} ${noun}`, exact: true }).waitFor()
  }
  await page.getByRole('cell', { name: version, exact: true }).first().waitFor()
  await page.getByRole('link', { name: 'mail', exact: true }).waitFor()
  await page.getByRole('link', { name: /the advisory check "certificate" fails/ }).dispatchEvent('click')
  await page.getByText('advisory: does not count towards health').waitFor()
  await page.getByText('dial tcp 127.0.0.1:1: connect: connection refused').first().waitFor()
  await screenshot(page, 'advisory')
  await client.stop('SIGKILL')
  await go('#/services/shop')
  for (const shown of [
    'Backup age',
    'metrics 9090',
    'Priority',
    'eu eu-1',
    'as expected (body)',
    'Tag primary: absent',
  ])
    await page.getByText(shown).first().waitFor()
  for (const [name, hash, shown] of pages) {
    await go(hash)
    await page.getByText(shown).first().waitFor()
    t.strictSame(await accessibilityViolations(page), [], name)
    await screenshot(page, name)
    await page.setViewportSize(narrow)
    const width = await page.evaluate<number>(widthOfNextFrame)
    t.ok(width <= narrow.width, `${name} fits into a narrow window: ${width}`)
    await screenshot(page, `${name}-narrow`, ['light'])
    await page.setViewportSize(wide)
  }

  for (const hash of ['#/nodes/rds', '#/services/db']) {
    await go(hash)
    await page.getByRole('heading', { name: hash.split('/')[2] ?? '', level: 1 }).waitFor()
    await page.getByText('conf/nodes.json5:1', { exact: true }).waitFor()
    t.equal(await page.locator('#agent, .reported').count(), 0, 'an external node has no report')
  }
  await go('#/services/batch')
  await page.getByText('This agent prefers its own node, and leaves 1 instance out').waitFor()
  await go('#/services/cart')
  await page.getByText('Too few instances are healthy, so this agent answers with failing ones').waitFor()

  await page.setViewportSize(narrow)
  await go('#/')
  // The list is still loading. A click or a key press takes two steps, and is lost if the link moves between them.
  await page.getByRole('link', { name: /Node mail has failed/ }).dispatchEvent('click')
  await page.getByText('Agent not live or unreachable').waitFor()
  await page.getByText('unknown (agent status: failed)').waitFor()
  await page.getByRole('row', { name: /mail failed no heartbeat, and its port refuses connections/ }).waitFor()
  await page.setViewportSize(wide)
  await go('#/services/db')
  await page.getByRole('row', { name: /db on rds registered from conf\/nodes\.json5:1/ }).waitFor()

  await go('#/services?dc=dc1')
  await page.waitForURL(/#\/services$/)
  await page.getByRole('combobox', { name: 'Datacenter' }).selectOption('dc2')
  await page.getByRole('link', { name: 'reports' }).click()
  await page.getByText('on far').first().waitFor()
  t.match(page.url(), /dc=dc2$/)
  await page.getByText('none reported').waitFor()
  await page.getByRole('link', { name: 'Overview' }).click()
  await page.getByRole('link', { name: /reports has 0 of 1 .* on far.*connection refused/ }).waitFor()
  t.strictSame(errors, [])
}

/** An agent with something on each page, a client agent that has joined it, and another datacenter. */
async function busyAgents(t: Test): Promise<{ readonly agent: AgentProcess; readonly client: AgentProcess }> {
  const web = await startWebServer(t)
  const address = await loopbackAddress()
  // Valid since yesterday, so less than a tenth of its lifetime remains.
  const { cert, key } = testCa().sign('n1', 1.05)
  const agent = await startAgent(t, {
    shortPaths: true,
    flags: [`-bind=${address}`],
    conf: {
      'n1.pem': cert,
      'n1-key.pem': key,
      'agent.json5': `{\n  ports: { https: 0 },\n  tls: { https: { cert_file: "conf/n1.pem", key_file: "conf/n1-key.pem" } },\n}\n`,
      'dns.json': { dns_config: { prefer: { batch: 'node' }, serve_critical: { cart: true } } },
      'nodes.json5': '{ nodes: [{ name: "rds", address: "db.example.com", service: { name: "db" } }] }',
      'templates.json': {
        templates: [
          { contents: '{{ key "shop/banner" }}', destination: 'banner.txt' },
          { contents: '{{ len services }}', destination: 'count.txt', command: 'echo no such unit; false' },
        ],
      },
      'shop.json5': `{
  services: [
    {
      name: "shop", tags: ["v2", "public"], priority: 2, locality: { region: "eu", zone: "eu-1" },
      ports: [{ name: "http", port: 8080, default: true }, { name: "metrics", port: 9090 }],
      check: { http: "http://127.0.0.1:${web.port}/", interval: "10s", expect: { body: "ok" } },
      checks: [{ id: "backup", name: "Backup age", ttl: "25h", status: "passing", advisory: true }],
      tags_from_checks: { primary: { tcp: "127.0.0.1:1", interval: "10s" } },
    },
    { name: "cart", port: 8081, check: { http: "http://127.0.0.1:1/health", interval: "10s" } },
  ],
}
`,
    },
  })
  await startAgent(t, {
    flags: ['-node=far', '-datacenter=dc2', `-bind=${await loopbackAddress()}`, `-retry-join-wan=${address}`],
    conf: { 'reports.json': { service: { name: 'reports', check: { tcp: '127.0.0.1:1', interval: '10s' } } } },
  })
  const client = await startAgent(t, {
    flags: ['-node=mail', '-server=false', `-bind=${await loopbackAddress()}`, `-retry-join=${address}`],
    conf: { 'tls.json': { check: { name: 'certificate', tls: '127.0.0.1:1', interval: '1h', advisory: true } } },
  })
  writeConf(
    path.join(agent.conf, 'search.json'),
    '{\n  "service": {\n    "name": "search",\n    "prot": 9200\n  }\n}\n',
  )
  const put = async (where: string, body: unknown): Promise<string> =>
    (await agent.api(where, { method: 'PUT', body: JSON.stringify(body) })).text()
  await put('/v1/agent/service/register', { Name: 'batch', Port: 7000, Meta: { 'external-source': 'nomad' } })
  await put('/v1/catalog/register', { Node: 'outside', Address: '192.0.2.1', Service: { Service: 'batch' } })
  const { ID } = JSON.parse(await put('/v1/session/create', { Name: 'cron' })) as { readonly ID: string }
  await put(`/v1/kv/locks/cron?acquire=${ID}`, { since: 12 })
  await agent.api('/v1/query', { method: 'POST', body: '{"Name": "near-shop", "Service": {"Service": "shop"}}' })
  await put('/v1/event/fire/deploy', 'v2')
  return { agent, client }
}
