import path from 'node:path'
import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { until } from '../../support/until.js'
import { accessibilityViolations, screenshot, visit, type Visit } from '../support/browser.js'

/** A server's UI shows another machine's broken file, a service that is down, and maintenance with its reason. */
export async function fleet(t: Test, browser: Browser): Promise<void> {
  const address = await loopbackAddress()
  const services = ['a', 'b', 'c'].map(id => ({ id, name: 'payments', check: { ttl: '1h' } }))
  const agent = await startAgent(t, { flags: [`-bind=${address}`], conf: { 'payments.json': { services } } })
  const client = await startAgent(t, {
    flags: ['-node=web-17', '-server=false', `-bind=${await loopbackAddress()}`, `-retry-join=${address}`],
    conf: { 'shop.json': { service: { name: 'shop' } }, 'REVISION': '4f2a91c\n' },
  })
  // An agent with an invalid file would never start to run the revision.
  await until('the revision runs', () => client.output().includes('running a new revision'))
  const { page, errors, go } = await visit(browser, agent)
  writeConf(path.join(client.conf, 'shop.json'), '{ "service": }')
  const invalid = page.getByRole('link', { name: /shop\.json:1 is invalid on web-17/ })
  await invalid.waitFor()
  await page.getByText('1 agent does not run what its files say').waitFor()
  t.equal(await page.getByRole('link', { name: /payments/ }).count(), 1, 'a service has one row')

  await nodeList(t, { page, errors, go })

  await go('#/')
  await invalid.dispatchEvent('click')
  const report = /Revision4f2a91c in .*shop\.json:1 is invalid.*run this on web-17: muster doctor/
  await page.getByRole('region', { name: 'Agent' }).filter({ hasText: report }).waitFor()
  t.strictSame(await accessibilityViolations(page), [], 'the problems of a node')
  await screenshot(page, 'node-problems')
  await go('#/nodes/n1')
  await page.getByText('none reported').waitFor()
  await go('#/files')
  await page.getByText('These are the files of n1').waitFor()

  await go('#/services/shop')
  await page.locator('summary', { hasText: '1 problem on its node' }).waitFor()
  await page.locator('.instance', { hasText: report }).waitFor()
  await page.getByRole('img', { name: /^Last 24 hours: .* passing, .* not registered, 1 deployment$/ }).waitFor()
  await page.getByTitle(/^deployed at .*: revision 4f2a91c in /).waitFor()
  await page.getByRole('button', { name: 'Start maintenance' }).click()
  await page.getByLabel('Reason').fill('new <b>disk</b> & fan')
  t.strictSame(await accessibilityViolations(page), [], 'the dialog')
  await screenshot(page, 'maintenance-dialog')
  await page.keyboard.press('Enter')
  await page.locator('summary', { hasText: /^maintenance.*new <b>disk<\/b> & fan/ }).waitFor()
  await page.getByTitle(/^maintenance from /).waitFor()
  await screenshot(page, 'maintenance')
  await go('#/')
  await page.getByRole('link', { name: /^maintenance shop has 0 of 1 .*& fan/ }).waitFor()
  await go('#/services')
  await page.getByRole('link', { name: 'critical payments 3 instances: critical 0 of 3 healthy' }).waitFor()
  await page.getByRole('link', { name: /^maintenance shop .* 1 in maintenance/ }).waitFor()

  await go('#/changes')
  const payments = page.getByRole('row', { name: /payments \(a\) on n1 registered/ })
  await payments.waitFor()
  await page.getByLabel('Service').fill('shop')
  await page.keyboard.press('Enter')
  await payments.waitFor({ state: 'detached' })
  await page.getByRole('row', { name: /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d maintenance of shop .* enabled/ }).waitFor()
  await client.api('/v1/agent/service/maintenance/shop?enable=false', { method: 'PUT' })
  await page.getByRole('row', { name: /maintenance of shop .* disabled/ }).waitFor()
  await page.getByLabel('Until').fill('2020-01-01T00:00')
  await page.getByText('No changes that you may read match.').waitFor()
  t.strictSame(errors, [])
}

/** The node with the invalid file is critical, although its checks pass. */
async function nodeList(t: Test, { page, go }: Visit): Promise<void> {
  await go('#/nodes')
  const row = page.getByRole('link', {
    name: /^critical web-17 1 check: passing .*1 problem shop\.json:1 is invalid/,
  })
  await row.waitFor()
  t.strictSame(await accessibilityViolations(page), [], 'the list of nodes')
  await screenshot(page, 'nodes-problems')
  await page.setViewportSize({ width: 375, height: 700 })
  await page.getByRole('link', { name: /^critical web-17 1 check: passing 1 problem / }).waitFor()
  await screenshot(page, 'nodes-problems-narrow')
  await page.setViewportSize({ width: 1280, height: 860 })
}
