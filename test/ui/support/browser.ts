// @requires chromium
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import axe, { type AxeResults } from 'axe-core'
import { chromium, type Browser, type BrowserContext, type Page } from 'playwright-core'
import type { Test } from 'tap'
import type { AgentProcess } from '../../support/agent-process.js'

/** Where pictures of the pages are put, for people to look at: `SCREENSHOTS`, a folder. Without it none are taken. */
const pictures = process.env.SCREENSHOTS ?? ''

/** How long something may take to appear, in milliseconds: it only ends what hangs. */
const patience = 120_000

/** Starts Debian's browser. */
export const launchBrowser = (): Promise<Browser> =>
  chromium.launch({
    executablePath: '/usr/bin/chromium',
    // Root may use a browser without a sandbox alone, and containers have little shared memory.
    args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu'],
    timeout: patience,
  })

/** Starts the browser; it ends with the test. */
export async function startBrowser(t: Test): Promise<Browser> {
  const browser = await launchBrowser()
  t.teardown(() => browser.close())
  return browser
}

/**
 * Opens a window in the browser. Playwright itself waits for ever when the process that is to show the page dies before
 * the page is there.
 */
async function openWindow(context: BrowserContext): Promise<Page> {
  const waited = new AbortController()
  const late = setTimeout(patience, undefined, { signal: waited.signal }).then(() => {
    throw new Error(`the browser has opened no window in ${patience / 1000} s: has somebody killed a process of it?`)
  })
  try {
    return await Promise.race([context.newPage(), late])
  } finally {
    waited.abort()
    late.catch(() => undefined)
  }
}

/** The web page of an agent in a window of its own. */
export interface Visit {
  readonly page: Page
  /** What went wrong in the browser, and requests to anywhere else. */
  readonly faults: string[]
  /** Goes to a page of the web page: `#/services`. */
  readonly go: (hash: string) => Promise<void>
}

/** Opens the page of an agent, or of what stands before it. `path`: where it is, if `/` does not lead there. */
export async function visit(
  browser: Browser,
  agent: Pick<AgentProcess, 'http'>,
  { path: start = '' }: { readonly path?: string } = {},
): Promise<Visit> {
  const context = await browser.newContext({ viewport: { width: 1280, height: 860 }, reducedMotion: 'reduce' })
  context.setDefaultTimeout(patience)
  const page = await openWindow(context)
  const home = `http://127.0.0.1:${agent.http}/`
  const faults: string[] = []
  page.on('console', message => {
    if (['error', 'warning'].includes(message.type())) faults.push(`${message.text()} (${message.location().url})`)
  })
  page.on('pageerror', error => faults.push(String(error)))
  page.on('request', request => {
    if (!request.url().startsWith(home) && !request.url().startsWith('data:')) faults.push(`asks ${request.url()}`)
  })
  await page.goto(new URL(start, home).href)
  return {
    page,
    faults,
    go: async hash => {
      await page.goto(`${home}ui/${hash}`)
    },
  }
}

/** What keeps people from using the page as it is now with a keyboard or a screen reader: serious findings of axe. */
export async function barriers(page: Page): Promise<readonly string[]> {
  // It stays until another document is loaded, which a way from page to page is not.
  if (!(await page.evaluate<boolean>("'axe' in window"))) await page.evaluate(axe.source)
  // What fades in is pale until it is there.
  await page.evaluate('Promise.allSettled(document.getAnimations().map(({ finished }) => finished))')
  const { violations }: AxeResults = await page.evaluate("axe.run({ resultTypes: ['violations'] })")
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${id}: ${nodes.map(({ html }) => html.slice(0, 120)).join(' ')}`)
}

/** Takes pictures of what a window shows, in light and in dark unless told otherwise; of its first `height` pixels. */
export async function picture(
  page: Page,
  name: string,
  schemes: readonly ('light' | 'dark')[] = ['light', 'dark'],
): Promise<void> {
  if (pictures === '') return
  fs.mkdirSync(pictures, { recursive: true })
  for (const colorScheme of schemes) {
    await page.emulateMedia({ colorScheme })
    await page.screenshot({ path: path.join(pictures, `${name}-${colorScheme}.png`) })
  }
  await page.emulateMedia({ colorScheme: 'light' })
}
