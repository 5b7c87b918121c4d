// Runs muster's HTTP API on a test catalog: `few` has 3 instances, and `texts` has 2,000 that each contain a long
// string. Prints its port when it listens, and replies to IPC messages with its event loop delay.
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { Catalog, register } from '../../src/catalog/index.js'
import { systemClock } from '../../src/lib/async/clock.js'
import { HttpServer } from '../../src/http/index.js'
import { openMemoryStore } from '../../src/store/index.js'
import { FakeAgentApi } from '../../test/http/support/fake-agent.js'
import { TestLogHub } from '../../test/http/support/log-hub.js'
import { FakeMembership } from '../../test/http/support/fake-membership.js'
import { settingsWith } from '../../test/http/support/settings.js'
import { RecordingMetrics } from '../../test/support/recording-metrics.js'

/** Maximum and 99th percentile event loop delay, in milliseconds. */
export interface Stall {
  readonly max: number
  readonly p99: number
}

const catalog = await Catalog.open({ store: openMemoryStore(), clock: systemClock })
for (let i = 1; i <= 3; i++)
  await catalog.execute(register({ node: `few-${i}`, address: `10.0.1.${i}`, service: { name: 'few', port: 8000 } }))
const delay = monitorEventLoopDelay({ resolution: 1 })
delay.enable()
process.on('message', () => {
  process.send?.({ max: delay.max / 1e6, p99: delay.percentile(99) / 1e6 } satisfies Stall)
  delay.reset()
})
for (let i = 0; i < 2000; i++) {
  const k = `Z${Array.from({ length: 499 }, () => (Math.random() < 0.5 ? 'a' : 'b')).join('')}`
  await catalog.execute(
    register({
      node: `t${i % 40}`,
      address: '10.0.3.1',
      service: { id: `texts-${i}`, name: 'texts', tags: ['v1'], meta: { k } },
    }),
  )
}
const settings = settingsWith()
const server = new HttpServer({
  stopAgent: () => Promise.resolve(undefined),
  enroll: () => Promise.resolve(false),
  settings,
  catalog,
  agent: new FakeAgentApi(settings),
  membership: new FakeMembership(),
  logs: new TestLogHub(),
  metrics: new RecordingMetrics(),
  clock: systemClock,
  random: Math.random,
  alwaysCurrent: true,
})
await server.start()
console.log(server.addresses[0]?.port)
