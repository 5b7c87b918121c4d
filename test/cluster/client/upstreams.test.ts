import t from 'tap'
import { upstreamRoute } from '../../../src/cluster/client/upstreams.js'
import { FakeClock } from '../../support/fake-clock.js'

for (const [query, waits] of [
  ['index=7&wait=15s&stale', ['15s', '5000ms', '1000ms']],
  ['wait=1m&index=7', ['1m', '50000ms', '40000ms']],
  ['index=7&wait=0', ['0', '0&muster-waited=10000', '0&muster-waited=20000']],
  ['wait=15s', ['15s', '15s', '15s']],
] as const)
  void t.test(`a forwarded query with ${query} that moves every 10 s waits for ${waits.join(', ')}`, async t => {
    const clock = new FakeClock()
    const targets: string[] = []
    const attempt = ({ target }: { target: string }): Promise<boolean> => {
      clock.stall(10_000)
      return Promise.resolve(targets.push(target) % 3 === 0)
    }
    const rpc = {
      proxy: (...args: unknown[]) => attempt(args[3] as never),
      request: (...args: unknown[]) => attempt(args[1] as never),
    }
    const route = upstreamRoute(rpc as never, { addresses: () => ['a', 'b'], isDown: false }, clock)
    const target = `/v1/kv/a?${query}`
    await route.proxy({ method: 'GET' } as never, {} as never, { target })
    await route.request({ method: 'GET', target }, new AbortController().signal)
    t.strictSame(
      targets,
      [...waits, ...waits].map(wait => target.replace(/wait=\w+/, `wait=${wait}`)),
    )
  })
