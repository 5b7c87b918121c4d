import t from 'tap'
import { ServerMonitor } from '../../src/cluster/server-monitor.js'
import { upstreamRoute } from '../../src/cluster/index.js'
import type { RpcClient } from '../../src/cluster/rpc/index.js'
import { unreachable } from '../../src/cluster/rpc/unreachable.js'
import { pause } from '../../src/lib/async/pause.js'
import { MusterError } from '../../src/lib/errors.js'
import { FakeClock } from '../support/fake-clock.js'
import { RecordingLog } from '../support/recording-log.js'

type State = 'current' | 'stale' | 'dark' | 'older'

function monitored(states: Record<string, State>, waiting: readonly string[]) {
  const clock = new FakeClock()
  const interrupted = new Set<string>()
  const rpc: Pick<RpcClient, 'call' | 'longPollAddresses' | 'interruptLongPolls'> = {
    call: async (address, _method, _body, { timeout = 0 } = {}) => {
      if (states[address] === 'older') throw new MusterError('CLUSTER_UNKNOWN_METHOD', 'unknown')
      if (states[address] !== 'dark') return { age: states[address] === 'stale' ? 2000 : 0 }
      await pause(clock, timeout)
      throw unreachable(address, true, new Error('timeout'))
    },
    longPollAddresses: () => waiting,
    interruptLongPolls: address => interrupted.add(address),
  }
  const monitor = new ServerMonitor({
    ranked: () => ['a', 'b', 'c'],
    rpc,
    interval: () => 1000,
    clock,
    log: new RecordingLog(),
  })
  monitor.start()
  return { clock, monitor, interrupted }
}

const cases: readonly [states: readonly [State, State, State], waiting: string[], first: string, moved: string[]][] = [
  [['current', 'stale', 'dark'], ['a'], 'a', []],
  [['stale', 'current', 'current'], ['a'], 'b', ['a']],
  [['dark', 'dark', 'current'], ['a'], 'c', ['a']],
  [['stale', 'older', 'older'], ['a'], 'b', ['a']],
  [['current', 'stale', 'current'], ['a', 'b'], 'a', ['b']],
  [['stale', 'stale', 'dark'], ['a'], 'a', []],
  [['dark', 'stale', 'dark'], ['a'], 'a', []],
  [['dark', 'dark', 'dark'], ['a'], 'a', []],
]
const label = { current: 'up to date', stale: 'stale', dark: 'unreachable', older: 'an older release' }
for (const [[a, b, c], waiting, first, moved] of cases) {
  void t.test(
    `a client agent sends requests to server ${first} if server a is ${label[a]}, b ${label[b]} and c ${label[c]}`,
    async t => {
      const states: Record<string, State> = { a, b, c }
      const { clock, monitor, interrupted } = monitored(states, waiting)
      await clock.advance(4000)
      t.strictSame([monitor.addresses()[0], [...interrupted]], [first, moved])
      t.equal(
        monitor.isDown,
        [a, b, c].every(state => state === 'dark'),
      )
      Object.assign(states, { a: 'current', b: 'current', c: 'current' })
      await clock.advance(5000)
      t.strictSame([monitor.addresses(), monitor.isDown], [['a', 'b', 'c'], false], 'the order is restored afterward')
      monitor.close()
    },
  )
}

void t.test(
  'a forwarded query tries a server again if it broke off while blocking, but not if it failed to connect',
  async t => {
    for (const [wait, isDown, expected] of [
      [60_000, true, 'a b a b a'],
      [3000, true, 'a b'],
      [3000, false, 'a b a b a'],
      [10, false, 'a b'],
    ] as const) {
      const clock = new FakeClock()
      const tried: string[] = []
      const request = async (address: string): Promise<never> => {
        tried.push(address)
        await clock.advance(wait)
        throw unreachable(address, true, new Error('closed'))
      }
      const route = upstreamRoute({ request } as unknown as RpcClient, { addresses: () => ['a', 'b'], isDown }, clock)
      await route.request({ method: 'GET', target: '/v1/kv/a?index=1' }, new AbortController().signal)
      t.equal(tried.join(' '), expected)
    }
  },
)
