import t from 'tap'
import { createCheckRunner } from '../../src/checks/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { startWebServer } from '../support/web-server.js'
import { until } from '../support/until.js'
import { definition, plainTls } from './definition.js'
import { newRandom } from '../support/seeded.js'
import type { CheckRunner } from '../../src/checks/runner.js'

/** A runner on the machine's clock and the last report of each check. */
function live(): { runner: CheckRunner; last: Map<string, string>; reports: () => number } {
  const last = new Map<string, string>()
  let reports = 0
  const runner = createCheckRunner({
    clock: systemClock,
    random: newRandom(),
    concurrency: 50,
    tls: plainTls,
    reports: {
      report: (id, status, output) => {
        reports++
        last.set(id, `${status} ${output}`)
      },
      reap: () => undefined,
    },
    aliases: { statusOf: () => 'absent', onChange: () => ({ close: () => undefined }) },
  })
  return { runner, last, reports: () => reports }
}

const timed = { interval: 40, timeout: 2000 }

void t.test('an HTTP check turns critical when its service fails, and passes again when it recovers', async t => {
  const web = await startWebServer(t)
  const { runner, last } = live()
  const url = `http://127.0.0.1:${web.port}/`
  runner.start(
    definition({
      type: 'http',
      url,
      method: 'GET',
      header: {},
      body: '',
      disableRedirects: false,
      tlsServerName: '',
      tlsSkipVerify: false,
      ...timed,
    }),
  )
  await until('passing', () => last.get('c') === `passing HTTP GET ${url}: 200 OK Output: ok`)
  web.status = 500
  await until('critical', () => last.get('c')?.startsWith('critical') === true)
  await web.close()
  await until('connection refused', () => last.get('c')?.includes('connection refused') === true)
  web.status = 200
  await web.open()
  await until('passing again', () => last.get('c')?.startsWith('passing') === true)
  await runner.close()
})

void t.test('closing the check runner stops running checks without reporting their results', async t => {
  const { runner, last, reports } = live()
  runner.start(definition({ type: 'script', args: [process.execPath, '-e', ''], ...timed }, { id: 'quick' }))
  const args = [process.execPath, '-e', 'setTimeout(() => {}, 600_000)']
  for (let i = 0; i < 10; i++) {
    runner.start(definition({ type: 'script', args, interval: 1000, timeout: 600_000 }, { id: `slow${i}` }))
  }
  await until('the quick check has run', () => last.has('quick'))
  await runner.close()
  const before = reports()
  t.strictSame([...last.keys()], ['quick'])
  await new Promise(setImmediate)
  t.equal(reports(), before)
  t.strictSame(new Set(Object.values(runner.counts())), new Set([0]))
})

void t.test('a script that times out or cannot start counts towards failures_before_critical', async t => {
  for (const args of [[process.execPath, '-e', 'setTimeout(() => {}, 600_000)'], ['no-such-program-here']]) {
    const { runner, last } = live()
    const check = definition({ type: 'script', args, interval: 40, timeout: 100 }, { failuresBeforeCritical: 1000 })
    runner.start(check, { status: 'passing', isConfirmed: true })
    await until('the check has failed', () => runner.runsOf('c').failingSince !== undefined)
    t.equal(last.get('c'), undefined)
    await runner.close()
  }
})
