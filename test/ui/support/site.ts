import path from 'node:path'
import type { Browser, Page } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent, writeConf, type AgentProcess } from '../../support/agent-process.js'
import { loopbackAddress } from '../../support/loopback-address.js'
import { propertyRuns } from '../../support/property-runs.js'
import { until } from '../../support/until.js'
import { accessibilityViolations, screenshot, visit } from './browser.js'

export const management = '0d7b4d0a-6f0e-4f9b-9f0a-6d1f5a3c2b10'

export interface Setup {
  readonly title: string
  /** A client agent with ACLs serves the UI. Otherwise a single server does. */
  readonly isClient: boolean
  readonly width: number
}

const allSetups: readonly Setup[] = [
  { title: 'single server, desktop', isClient: false, width: 1280 },
  { title: 'client agent with ACLs, phone', isClient: true, width: 375 },
  { title: 'single server, phone', isClient: false, width: 375 },
  { title: 'client agent with ACLs, desktop', isClient: true, width: 1280 },
]

/** Each kind of agent and each width. Long test runs use all combinations. */
const setups = allSetups.slice(0, Math.max(2, propertyRuns(allSetups.length)))

/** The agents of a setup. */
export interface Site extends Setup {
  readonly browser: Browser
  /** The agent that serves the UI. */
  readonly agent: AgentProcess
  readonly server: AgentProcess
  /** Calls the API with the management token. Sends a string as is, and other values as JSON. */
  readonly call: (method: string, target: string, body?: unknown) => Promise<Response>
  /** Like `call`, but returns the parsed response, and rejects unless the status is 200. */
  readonly ok: <Body = Record<string, string>>(method: string, target: string, body?: unknown) => Promise<Body>
  /** Writes a config file of the agent that serves the UI. */
  readonly write: (name: string, content: unknown) => void
  readonly addClient: (name: string, conf?: Record<string, unknown>) => Promise<AgentProcess>
  /** Opens a route in a new window, logged in if there are ACLs. The window closes with the test. */
  readonly open: (t: Test, hash: string) => Promise<Page>
  /** Checks the accessibility and the width of the page, and takes screenshots. */
  readonly inspect: (t: Test, page: Page, name: string) => Promise<void>
}

async function startSite(t: Test, browser: Browser, setup: Setup, hasAcls: boolean): Promise<Site> {
  const address = await loopbackAddress()
  const tokens = { agent: management, dns: management, config_file_service_registration: management }
  const acl = (more = {}) =>
    hasAcls && { acl: { enabled: true, default_policy: 'deny', tokens: { ...tokens, ...more } } }
  const server = await startAgent(t, {
    shortPaths: true,
    flags: [`-bind=${address}`, '-ui'],
    conf: { 'agent.json': { ...acl({ initial_management: management }) } },
  })
  const addClient: Site['addClient'] = async (name, conf = {}) =>
    startAgent(t, {
      shortPaths: true,
      flags: [`-node=${name}`, '-server=false', '-ui', `-bind=${await loopbackAddress()}`, `-retry-join=${address}`],
      conf: { 'agent.json': { ...acl() }, ...conf },
    })
  const agent = setup.isClient ? await addClient('c1') : server
  const call: Site['call'] = (method, target, body) =>
    agent.api(target, {
      method,
      headers: hasAcls ? { 'X-Consul-Token': management } : {},
      ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }),
    })
  for (const target of ['/v1/catalog/nodes', '/v1/agent/self'])
    await until(`the agent serves ${target}`, async () => (await call('GET', target)).ok)
  return {
    ...setup,
    browser,
    agent,
    server,
    call,
    ok: async <Body>(method: string, target: string, body?: unknown) => {
      const response = await call(method, target, body)
      const text = await response.text()
      if (!response.ok) throw new Error(`${method} ${target}: ${response.status} ${text}`)
      return JSON.parse(text || 'null') as Body
    },
    write: (name, content) => writeConf(path.join(agent.conf, name), content),
    addClient,
    open: (t, hash) => openWindow(t, browser, agent, { hash, width: setup.width, secret: hasAcls ? management : '' }),
    inspect: async (t, page, name) => {
      t.strictSame(await accessibilityViolations(page), [], name)
      t.ok((await page.evaluate<number>('document.documentElement.scrollWidth')) <= setup.width, `${name} fits`)
      await screenshot(page, `${name}-${setup.width}`)
    },
  }
}

async function openWindow(
  t: Test,
  browser: Browser,
  agent: AgentProcess,
  { hash, width, secret }: { readonly hash: string; readonly width: number; readonly secret: string },
): Promise<Page> {
  const { page, errors, go } = await visit(browser, agent, { path: secret === '' ? `/ui/${hash}` : '/ui/#/access' })
  t.teardown(async () => {
    await page.context().close()
    // The browser also logs each request that fails, which these tests provoke.
    const uncaught = errors.filter(error => !/^(Failed to load resource|requested http:\/\/localhost:)/.test(error))
    if (uncaught.length > 0) throw new Error(uncaught.join('\n'))
  })
  await page.setViewportSize({ width, height: 760 })
  if (secret === '') return page
  await logIn(page, secret)
  await go(hash)
  return page
}

export async function logIn(page: Page, secret: string): Promise<void> {
  await page.getByLabel('Token secret').fill(secret)
  await page.getByRole('button', { name: 'Log in' }).first().click()
  await page.getByRole('button', { name: 'Log out' }).waitFor()
}

/** Navigates within the page, as a link does. */
export const follow = (page: Page, hash: string): Promise<unknown> =>
  page.evaluate(`location.hash = ${JSON.stringify(hash)}`)

/** Waits until the top of an element is in the window, below the header. */
export async function untilInView(page: Page, selector: string): Promise<void> {
  await until(`${selector} is in view`, async () => {
    const [box, header] = await Promise.all([
      page.locator(selector).boundingBox(),
      page.locator('header').boundingBox(),
    ])
    return box !== null && header !== null && box.y >= header.height && box.y + 20 < (page.viewportSize()?.height ?? 0)
  })
}

/** Delays the page's writes until the returned function is called. */
export async function holdWrites(page: Page): Promise<() => void> {
  let release = (): void => undefined
  const released = new Promise<void>(resolve => (release = resolve))
  await page.route(/\/v1\/(kv|acl|event)\//, async route => {
    if (route.request().method() === 'PUT') await released
    await route.continue()
  })
  return release
}

export type Stories = Readonly<Record<string, (t: Test, site: Site) => Promise<void>>>

/** Runs each story in each setup. The stories of a setup share its agents, and so must use names of their own. */
export function runStories(t: Test, browser: Browser, stories: Stories, { hasAcls = false } = {}): void {
  for (const setup of setups) {
    void t.test(setup.title, async t => {
      const site = await startSite(t, browser, setup, hasAcls || setup.isClient)
      for (const [title, story] of Object.entries(stories)) await t.test(title, t => story(t, site))
    })
  }
}
