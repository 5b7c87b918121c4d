// @requires chromium
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import axe, { type AxeResults } from 'axe-core'
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core'
import type { Test } from 'tap'
import type { AgentProcess } from '../../support/agent-process.js'

/** The directory for screenshots. Without `SCREENSHOTS`, none are taken. */
const screenshotDir = process.env.SCREENSHOTS ?? ''

/** How long an element may take to appear. It is generous, since it only has to catch hangs. */
const timeoutMs = 120_000

/** Starts Debian's browser. */
export const launchBrowser = (): Promise<Browser> =>
  chromium.launch({
    executablePath: '/usr/bin/chromium',
    // Root can run Chromium only without its sandbox, and containers have little shared memory.
    args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu'],
    // Users' browsers have this cache.
    ignoreDefaultArgs: ['--disable-back-forward-cache'],
    timeout: timeoutMs,
  })

/** Starts the browser and closes it after the test. */
export async function startBrowser(t: Test): Promise<Browser> {
  const browser = await launchBrowser()
  t.teardown(() => browser.close())
  return browser
}

/**
 * Opens a window in the browser. Has its own timeout, since Playwright waits forever if the renderer process dies
 * before the page exists.
 */
async function openWindow(context: BrowserContext): Promise<Page> {
  const waited = new AbortController()
  const late = setTimeout(timeoutMs, undefined, { signal: waited.signal }).then(() => {
    throw new Error(`the browser opened no window in ${timeoutMs / 1000} s; its renderer may have been killed`)
  })
  try {
    return await Promise.race([context.newPage(), late])
  } finally {
    waited.abort()
    late.catch(() => undefined)
  }
}

/** An agent's web UI in its own browser window. */
export interface Visit {
  readonly page: Page
  /** Console errors and warnings, uncaught errors, and requests to other origins. */
  readonly errors: string[]
  /** Navigates to a route such as `#/services`. */
  readonly go: (hash: string) => Promise<void>
}

/** Opens the web UI of an agent or its proxy. Set `path` if `/` does not redirect to the UI. */
export async function visit(
  browser: Browser,
  agent: Pick<AgentProcess, 'http'>,
  { path: start = '', host = '127.0.0.1' }: { readonly path?: string; readonly host?: string } = {},
): Promise<Visit> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 860 }, reducedMotion: 'reduce' })
  context.setDefaultTimeout(timeoutMs)
  const page = await openWindow(context)
  const home = `http://${host}:${agent.http}/`
  const errors: string[] = []
  page.on('console', message => {
    if (['error', 'warning'].includes(message.type())) errors.push(`${message.text()} (${message.location().url})`)
  })
  page.on('pageerror', error => errors.push(String(error)))
  page.on('request', request => {
    if (!request.url().startsWith(home) && !request.url().startsWith('data:')) errors.push(`requested ${request.url()}`)
  })
  await page.goto(new URL(start, home).href)
  return {
    page,
    errors,
    go: async hash => {
      await page.goto(`${home}ui/${hash}`)
    },
  }
}

/** Returns the serious and critical violations that axe finds on the current page. */
export async function accessibilityViolations(page: Page): Promise<readonly string[]> {
  // axe stays loaded across routes, since they do not load a new document.
  if (!(await page.evaluate<boolean>("'axe' in window"))) await page.evaluate(axe.source)
  // Wait for animations, since an element that fades in has low contrast.
  await page.evaluate('Promise.allSettled(document.getAnimations().map(({ finished }) => finished))')
  const { violations }: AxeResults = await page.evaluate("axe.run({ resultTypes: ['violations'] })")
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html.slice(0, 120)).join(' ')}`)
}

/** Takes a screenshot of the window in each color scheme. */
export async function screenshot(
  page: Page,
  name: string,
  schemes: readonly ('light' | 'dark')[] = ['light', 'dark'],
): Promise<void> {
  if (screenshotDir === '') return
  fs.mkdirSync(screenshotDir, { recursive: true })
  for (const colorScheme of schemes) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: path.join(screenshotDir, `${name}-${colorScheme}.png`) })
  }
  await page.emulateMedia({ colorScheme: 'light' })
}
