import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { startEngine } from '../../support/scripted-engine.js'
import { visit } from '../support/browser.js'

/** A container has a bad label, another is a service, and the Docker engine stops. */
export async function containers(t: Test, browser: Browser): Promise<void> {
  const engine = await startEngine(t)
  engine.start('shop-1', { labels: { 'muster.name': 'shop' }, ports: { '80/tcp': [8080] } })
  const agent = await startAgent(t, {
    dev: true,
    conf: { 'agent.json': { sources: { docker: { host: engine.host } } } },
  })
  const { page, errors, go } = await visit(browser, agent)
  engine.start('typo', { labels: { 'muster.nmae': 'x' } })
  await page.getByRole('link', { name: /docker:typo.*Did you mean "name"/ }).waitFor()
  await engine.close()
  await page.getByRole('link', { name: /The container engine at .* is unreachable/ }).waitFor()
  await go('/services/shop')
  await page.getByText('docker:shop-1').first().waitFor()
  t.equal(await page.getByRole('link', { name: 'docker:shop-1' }).count(), 0, 'the origin is not a link to a file')
  t.strictSame(errors, [])
}
