import type { Page } from 'playwright-core'
import { launchBrowser } from '../test/ui/support/browser.js'
import { withSingleServer } from './support/single-server.js'
import { quantiles, row } from './support/row.js'
import { ms } from './support/wrk.js'

const count = 5000
/** `extraChanges` more are made before memory is measured again. */
const timedChanges = 50
const extraChanges = 500

/** Runs in the browser: reports the tag of the changing service after it is painted. */
const tagObserverScript = `
  let last
  new MutationObserver(() => {
    const tag = document.querySelector('[href$="/a-changing"] .tag')?.textContent
    if (tag === last) return
    last = tag
    requestAnimationFrame(() => setTimeout(() => tell(tag)))
  }).observe(document.body, { subtree: true, childList: true, characterData: true })`

/** Measures how fast the web UI shows a change among 5,000 services, and its memory after many changes. */
export async function run(): Promise<void> {
  const services = Array.from({ length: count }, (_, at) => ({ name: `service-${at}`, port: 80, tags: ['bench'] }))
  const browser = await launchBrowser()
  try {
    await withSingleServer(
      { 'many.json': { services }, 'page.json': { ui_config: { enabled: true } } },
      async agent => {
        const register = (tag: string): Promise<unknown> =>
          agent.put('/v1/agent/service/register', { Name: 'a-changing', Tags: [tag] })
        const page = await browser.newPage()
        let onTag = (_tag: string): void => undefined
        await page.exposeFunction('tell', (tag: string) => {
          onTag(tag)
        })
        await register('first')
        await page.goto(`http://${agent.address}:8500/ui/#/services`)
        await page.getByText('first').waitFor()
        await page.evaluate(tagObserverScript)

        let changes = 0
        const change = async (): Promise<number> => {
          const tag = `change-${changes++}`
          const painted = new Promise<void>(resolve => {
            onTag = found => {
              if (found === tag) resolve()
            }
          })
          const startedAt = performance.now()
          await register(tag)
          await painted
          return performance.now() - startedAt
        }
        await measure(page, change)
      },
    )
  } finally {
    await browser.close()
  }
}

async function measure(page: Page, change: () => Promise<number>): Promise<void> {
  const times: number[] = []
  for (let done = 0; done < timedChanges; done++) times.push(await change())
  const { median, p99 } = quantiles(times)
  row('page', `${count} services listed, one changes: it is seen`, ms(median), `99%: ${ms(p99)}; goal <= 300 ms`)
  const before = await heapMegabytes(page)
  for (let done = 0; done < extraChanges; done++) await change()
  const after = await heapMegabytes(page)
  row(
    'page',
    `its memory after ${extraChanges} changes more`,
    `${after.toFixed(1)} MB`,
    `before them ${before.toFixed(1)} MB`,
  )
}

/** Returns the page's heap size after garbage collection. */
async function heapMegabytes(page: Page): Promise<number> {
  const session = await page.context().newCDPSession(page)
  await session.send('HeapProfiler.collectGarbage')
  const { usedSize } = await session.send('Runtime.getHeapUsage')
  await session.detach()
  return usedSize / 1024 / 1024
}
