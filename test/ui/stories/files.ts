import path from 'node:path'
import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent, writeConf } from '../../support/agent-process.js'
import { startWebServer } from '../../support/web-server.js'
import { visit } from '../support/browser.js'

/** The UI updates as a file is added, broken and fixed, its service stops, and the agent is killed. */
export async function filesAndAgent(t: Test, browser: Browser): Promise<void> {
  const web = await startWebServer(t)
  const agent = await startAgent(t)
  const file = path.join(agent.conf, 'web3.json')
  const declaration = (name: string): string =>
    `{\n  service: {\n    ${name}: "web3", port: 8080,\n    check: { http: "http://127.0.0.1:${web.port}/", interval: "1s" },\n  },\n}\n`
  const { page, errors, go } = await visit(browser, agent)
  await page.getByText('it declares nothing').waitFor()
  t.match(page.url(), /\/ui\/$/, '/ redirects to the UI')

  await page.getByRole('link', { name: 'Services', exact: true }).click()
  await page.getByText('No service is declared yet').waitFor()
  writeConf(file, declaration('name'))
  const row = page.getByRole('listitem').filter({ hasText: 'web3' })
  await row.getByRole('img', { name: /^1 instance: passing$/ }).waitFor()

  await page.getByRole('link', { name: 'Overview' }).click()
  writeConf(file, declaration('nmae'))
  await page.getByRole('link', { name: /web3\.json:3.*Did you mean "name"/ }).click()
  t.equal(await page.locator('.lines mark').first().textContent(), 'nmae', 'the misspelled key is marked')
  t.match(await page.locator('.source h2').textContent(), /its last valid version is in effect/)
  writeConf(file, declaration('name'))
  await page.locator('.lines mark').waitFor({ state: 'detached' })

  await web.close()
  await page.goBack()
  // A check that is running as the server closes fails with another error than the later ones.
  await page.getByRole('link', { name: /web3 has 0 of 1 healthy instances on n1.*127\.0\.0\.1/ }).click()
  await page.getByText('Not in DNS: no instance passes its checks').first().waitFor()
  await page.getByText('Recent changes').first().click()
  t.match(await page.locator('.history li').allTextContents(), [/critical.*127\.0\.0\.1/, /passing/, /critical/])
  await web.open()
  await page.locator('.answer').getByText('127.0.0.1').first().waitFor()
  t.strictSame(errors, [])

  await agent.stop('SIGKILL')
  await page.getByText('The agent has not responded since').waitFor()
  writeConf(file, declaration('name').replace('port: 8080', 'port: 9090'))
  await agent.restart()
  await page.getByText('127.0.0.1:9090').waitFor()
  t.equal(await page.getByText('The agent has not responded since').count(), 0)
  await go('#/')
  await page.getByText('Nothing needs attention').waitFor()
  t.strictSame(
    errors.filter(
      error => !/ERR_(CONNECTION_REFUSED|INCOMPLETE_CHUNKED_ENCODING|EMPTY_RESPONSE|CONNECTION_RESET)/.test(error),
    ),
    [],
  )
}

/** Three pages report a service that a client has replaced, until a reload restores it. */
export async function overriddenService(t: Test, browser: Browser): Promise<void> {
  const agent = await startAgent(t, {
    conf: { 'agent.json': { reject_api_overrides: false }, 'web3.json': { service: { name: 'web3', port: 8080 } } },
  })
  await agent.api('/v1/agent/service/register', { method: 'PUT', body: '{"Name": "web3", "Port": 9}' })
  const { page, errors, go } = await visit(browser, agent)
  await page.getByRole('link', { name: /"web3" is overridden.*web3\.json:\d.*muster reload/ }).waitFor()
  const notice = page.getByRole('alert').filter({ hasText: /web3 is overridden.*web3\.json:\d.*replaced it.*reload/ })
  for (const route of ['#/services', '#/services/web3']) {
    await go(route)
    await notice.waitFor()
  }
  await agent.api('/v1/agent/reload', { method: 'PUT' })
  await notice.waitFor({ state: 'detached' })
  await agent.api('/v1/agent/service/deregister/web3', { method: 'PUT' })
  await page
    .getByRole('alert')
    .filter({ hasText: /web3 is overridden.*deregistered it/ })
    .waitFor()
  // The page may still be requesting the restored definition when the service is deregistered.
  t.strictSame(
    errors.filter(error => !/status of 404.*\/v1\/agent\/service\/web3/.test(error)),
    [],
  )
}
