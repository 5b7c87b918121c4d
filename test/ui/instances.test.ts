import type { Page } from 'playwright-core'
import t from 'tap'
import { until } from '../support/until.js'
import { startBrowser } from './support/browser.js'
import { follow, runStories, untilInView, type Site } from './support/site.js'

const row = (id: string): string => `.instance:has(summary strong:text-is("${id}"))`
const listedIds = (page: Page): Promise<string[]> => page.locator('.instance > summary strong').allTextContents()

async function untilCount({ ok }: Site, service: string, count: number): Promise<void> {
  await until(
    `${service} is synced`,
    async () => (await ok<unknown[]>('GET', `/v1/health/service/${service}`)).length === count,
  )
}

/** 300 instances of `shop`, of which one is critical and one in maintenance. */
async function declareShop(site: Site): Promise<void> {
  const services = Array.from({ length: 300 }, (_, at) => ({
    id: `shop-${String(at).padStart(3, '0')}`,
    name: 'shop',
    address: `10.1.${Math.floor(at / 100)}.${at % 100}`,
    port: 20_000 + at,
    tags: [at % 100 === 7 ? 'canary' : 'stable'],
    ...(at === 250 && { check: { ttl: '1h' } }),
  }))
  site.write('shop.json', { services })
  await untilCount(site, 'shop', 300)
  await site.ok('PUT', '/v1/agent/service/maintenance/shop-010?enable=true')
}

runStories(t, await startBrowser(t), {
  'the search finds an instance by its ID, address or port, and its link scrolls to it': async (t, site) => {
    await declareShop(site)
    const page = await site.open(t, '#/services')
    for (const [search, id] of [
      ['shop-287', 'shop-287'],
      ['10.1.1.63', 'shop-163'],
      ['20299', 'shop-299'],
    ] as const) {
      await page.getByRole('searchbox').fill(search)
      const link = page.getByRole('link', { name: id })
      await link.waitFor()
      if (search === id) await site.inspect(t, page, 'found-instances')
      await link.click()
      await untilInView(page, `${row(id)}[open]`)
      await page.goBack()
    }
    await follow(page, `#/nodes/${site.isClient ? 'c1' : 'n1'}`)
    await page.getByRole('link', { name: 'shop-222' }).click()
    await untilInView(page, `${row('shop-222')}[open]`)
    t.ok((await page.evaluate<number>('document.documentElement.scrollHeight')) < 10_000)
  },

  'the page of a service filters its instances, and the URL holds the view': async (t, site) => {
    await declareShop(site)
    await site.ok('PUT', '/v1/catalog/register', {
      Node: 'far',
      Address: '10.9.9.9',
      Service: { ID: 'x', Service: 'shop' },
    })
    const page = await site.open(t, '#/services/shop')
    await page.getByRole('heading', { name: '299 of 301 healthy (1 critical, 1 in maintenance)' }).waitFor()
    t.strictSame((await listedIds(page)).slice(0, 2), ['shop-250', 'shop-010'])
    await site.inspect(t, page, 'many-instances')
    const expectIds = (...ids: string[]) =>
      until(`${ids.join()} are listed`, async () => (await listedIds(page)).join() === ids.join())
    await page.getByRole('combobox', { name: 'Node' }).selectOption('far')
    await expectIds('x')
    await page.getByRole('combobox', { name: 'Node' }).selectOption('')
    await page.getByRole('button', { name: 'critical' }).click()
    await expectIds('shop-250')
    await page.getByRole('button', { name: 'all', exact: true }).click()
    await page.getByRole('combobox', { name: 'Tag' }).selectOption('canary')
    await expectIds('shop-007', 'shop-107', 'shop-207')
    await page.getByRole('searchbox').fill('10.1.2.')
    await page.locator(`${row('shop-207')} > summary`).click()
    await page.reload()
    await expectIds('shop-207')
    await untilInView(page, `${row('shop-207')}[open]`)
    await site.ok('PUT', '/v1/catalog/deregister', { Node: 'far' })
  },

  'a row stays in place when a click changes its state': async (t, site) => {
    await declareShop(site)
    const page = await site.open(t, '#/services/shop?status=passing')
    await page.locator(`${row('shop-020')} > summary`).click()
    const before = await listedIds(page)
    await page.locator(row('shop-020')).getByRole('button', { name: 'Start maintenance' }).click()
    await page.keyboard.press('Enter')
    const end = page.locator(row('shop-020')).getByRole('button', { name: 'End maintenance' })
    await end.waitFor()
    t.strictSame(await listedIds(page), before)
    await end.click()
    await end.waitFor({ state: 'detached' })
  },

  'open instances add no watches, and a dialog outlasts the failure of their agent': async (t, site) => {
    const conf = { 'spread.json': { service: { name: 'spread' } } }
    const clients = await Promise.all(['a', 'b', 'c'].map(name => site.addClient(`spread-${name}`, conf)))
    await untilCount(site, 'spread', 3)
    const page = await site.open(t, '#/services/spread')
    const watched: string[] = []
    page.on('request', request => watched.push(...new URL(request.url()).searchParams.getAll('watch')))
    await page.reload()
    await until(
      'all are open',
      async () => (await page.getByRole('button', { name: 'Start maintenance' }).count()) === 3,
    )
    await site.ok('PUT', '/v1/agent/service/maintenance/spread?node=spread-b&enable=true')
    await page.getByRole('heading', { name: '2 of 3 healthy' }).waitFor()
    t.ok(watched.length > 0)
    t.strictSame(
      watched.filter(path => path.includes('node=')),
      [],
    )
    const last = page.locator('.instance', { hasText: 'on spread-c' })
    await last.getByRole('button', { name: 'Start maintenance' }).click()
    await page.getByLabel('Reason').fill('new disk')
    await clients[2]?.stop('SIGKILL')
    await last.getByText('its agent is not responding').waitFor()
    t.equal(await page.getByLabel('Reason').inputValue(), 'new disk')
    t.match(await page.locator('.instance > summary').first().textContent(), /^critical.*spread-c/)
  },

  'the origin follows a file that takes over, and an outdated dialog deregisters nothing': async (t, site) => {
    const register = (Port: number) => site.ok('PUT', '/v1/agent/service/register', { Name: 'taken', Port })
    await register(1)
    const page = await site.open(t, '#/services/taken')
    await page.getByRole('button', { name: 'Deregister' }).click()
    await register(2)
    await page.getByRole('dialog').getByRole('button', { name: 'Deregister' }).click()
    await page.getByText('The service was not deregistered').waitFor()
    await page.getByRole('button', { name: 'Cancel' }).click()
    site.write('taken.json', { service: { name: 'taken', port: 2 } })
    await page
      .locator('.facts')
      .getByRole('link', { name: /conf\/taken\.json/ })
      .waitFor()
    t.equal(await page.getByRole('button', { name: 'Deregister' }).count(), 0)
  },

  "the DNS panel shows the agent's verdict": async (t, site) => {
    site.write('dns.json', { services: [{ name: 'six', address: '2001:db8::1', port: 1 }, { name: 'a.b' }] })
    const page = await site.open(t, '#/services/six')
    const panel = page.getByRole('region', { name: 'DNS names' })
    await panel.filter({ hasText: /AAAA2001:db8::1.*SRV/ }).waitFor()
    t.notMatch(await panel.textContent(), /no instance|no records/)
    await site.inspect(t, page, 'dns-ipv6')
    await follow(page, '#/services/a.b')
    await panel.getByText('the name of this service is not a DNS label').waitFor()
  },

  'the list and the page count a warning alike': async (t, site) => {
    site.write('warns.json', { service: { name: 'warns', check: { ttl: '1h', status: 'warning' } } })
    const page = await site.open(t, '#/services?q=warns')
    await page.getByRole('link', { name: /1 of 1 healthy 1 with a warning/ }).click()
    await page.getByRole('heading', { name: '1 of 1 healthy (1 with a warning)' }).waitFor()
    await site.inspect(t, page, 'warning')
  },

  'the history of a new service has no failure of zero length': async (t, site) => {
    const check = { tcp: `127.0.0.1:${site.agent.http}`, interval: '1h' }
    site.write('fresh.json', { service: { name: 'fresh', check } })
    await until('it passes', async () => (await site.ok<unknown[]>('GET', '/v1/health/service/fresh?passing')).length)
    const page = await site.open(t, '#/services/fresh')
    const bar = page.getByRole('img', { name: /^Last 24 hours: .* passing/ })
    t.notMatch(await bar.getAttribute('aria-label'), ' 0 s critical')
  },

  "a deployment appears in a service's changes": async (t, site) => {
    site.write('deployed.json', { service: { name: 'deployed' } })
    const page = await site.open(t, '#/services/deployed')
    await page.getByRole('row', { name: /registered/ }).waitFor()
    site.write('REVISION', '4f2a91c\n')
    await page.getByRole('row', { name: /deployed.*4f2a91c/ }).waitFor()
    await page.getByRole('link', { name: 'Show earlier changes' }).click()
    await page.getByRole('heading', { name: 'Changes', level: 1 }).waitFor()
    t.match(await page.getByRole('row', { name: /4f2a91c/ }).textContent(), site.isClient ? 'c1' : 'n1')
  },

  'Back returns to the position in the list of services': async (t, site) => {
    site.write('list.json', { services: Array.from({ length: 200 }, (_, at) => ({ name: `listed-${100 + at}` })) })
    await untilCount(site, 'listed-299', 1)
    const page = await site.open(t, '#/services?q=listed')
    await page.getByRole('link', { name: 'listed-100' }).waitFor()
    await page.evaluate('scrollTo(0, 5000)')
    await page.locator('.rows li[aria-posinset]').first().and(page.locator(':not([aria-posinset="1"])')).waitFor()
    await page.mouse.click(150, 400)
    await page.getByRole('heading', { name: /^listed-/, level: 1 }).waitFor()
    t.equal(await page.evaluate('scrollY'), 0)
    await page.goBack()
    await until('the position is restored', async () => (await page.evaluate('scrollY')) === 5000)
    await page.evaluate('new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve)))')
    t.equal(await page.evaluate('scrollY'), 5000, 'it stays there')
  },

  'Esc leaves the search box with its text': async (t, site) => {
    const page = await site.open(t, '#/nodes')
    await page.getByRole('searchbox').pressSequentially('nowhere')
    await page.getByText('No node matches').waitFor()
    await page.keyboard.press('Escape')
    t.equal(await page.getByRole('searchbox').inputValue(), 'nowhere')
  },
})
