import path from 'node:path'
import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { accessibilityViolations, visit } from '../support/browser.js'

/** With 5,000 services, only visible rows are in the DOM, a change appears, and keyboard navigation works. */
export async function manyServices(t: Test, browser: Browser): Promise<void> {
  const service = (at: number, tag: string) => ({
    name: `service-${String(at).padStart(4, '0')}`,
    port: 80,
    tags: [tag],
  })
  const services = Array.from({ length: 5000 }, (_, at) => service(at, 'old'))
  const agent = await startAgent(t, {
    conf: { 'many.json': { services }, 'one.json': { service: { name: 'changing' } } },
  })
  const { page, errors, go } = await visit(browser, agent)
  await go('#/services')
  await page.getByText('5,002 services').waitFor()
  const rows = page.getByRole('listitem')
  t.ok((await rows.count()) < 100)
  await page.keyboard.press('End')
  await page.getByText('service-4999').waitFor()
  t.ok((await rows.count()) < 100)
  await page.keyboard.press('/')
  await page.keyboard.type('changing')
  await page.getByText('1 of 5,002 services').waitFor()
  t.match(page.url(), /q=changing/, 'the search can be shared')
  writeConf(path.join(agent.conf, 'one.json'), { service: { name: 'changing', tags: ['fresh'] } })
  await rows.getByText('fresh').waitFor()

  await page.keyboard.press('Escape')
  await page.keyboard.press('?')
  await page.getByRole('dialog', { name: 'Keys' }).waitFor()
  t.strictSame(await accessibilityViolations(page), [], 'the keyboard shortcuts dialog')
  await page.keyboard.press('Escape')
  await page.keyboard.press('j')
  await page.keyboard.press('Enter')
  await page.getByRole('heading', { name: 'changing' }).waitFor()
  await page.goBack()
  await page.getByText('1 of 5,002 services').waitFor()
  await go('#/services')
  for (let row = 0; row < 30; row++) {
    await page.keyboard.press('j')
    // Rows are rendered in the next frame, which can take long on a busy machine.
    await page.evaluate('new Promise(requestAnimationFrame)')
  }
  t.equal(await page.locator(':focus strong').textContent(), 'service-0027', 'j scrolls past the visible rows')
  await page.keyboard.press('g')
  await page.keyboard.press('n')
  await page.getByRole('heading', { name: 'Nodes' }).waitFor()
  t.strictSame(errors, [])
}
