import { ViewFeed } from '../../../../src/cluster/client/views/view-feed.js'
import type { ViewSubscriptionRequest } from '../../../../src/cluster/client/views/view-messages.js'
import { shortestTimings } from '../../../../src/cluster/timings.js'
import { deferred } from '../../../../src/lib/async/deferred.js'
import type { AbortSignalLike } from '../../../../src/lib/async/light-signal.js'
import { pause } from '../../../../src/lib/async/pause.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { RecordingLog } from '../../../support/recording-log.js'

interface Body {
  readonly add?: readonly { readonly name: string }[]
  readonly remove?: readonly { readonly name: string }[]
  readonly barrier?: number
}

/** The behavior of the selector, the servers and the cache, which a test may change. */
interface Script {
  addresses: readonly string[]
  hasCurrent: boolean
  isDown: boolean
  stale: readonly string[]
  busy: readonly string[]
  callError?: Error
  appliesUpdates: boolean
}

const view = (name: string) => ({ kind: 'service', name, fingerprint: '', index: 0, token: '' }) as const

const describe = ({ add = [], remove = [], barrier }: Body): string =>
  [...add.map(({ name }) => ` +${name}`), ...remove.map(({ name }) => ` -${name}`)].join('')
  + (barrier === undefined ? '' : ` ${barrier}`)

/** A feed whose streams the test drives. Calls take 10 ms, a backoff takes a second, and `effects` returns both. */
export function scriptedFeed() {
  const clock = new FakeClock()
  const script: Script = {
    addresses: ['a', 'b'],
    hasCurrent: true,
    isDown: false,
    stale: [],
    busy: [],
    appliesUpdates: true,
  }
  const views = new Map<string, ViewSubscriptionRequest>()
  const log: string[] = []
  let stream = { receive: (_line: unknown): void => undefined, ended: deferred<Error | undefined>() }
  const rpc = {
    timings: shortestTimings,
    health: (address: string) => ({ isInContact: false, isBusy: script.busy.includes(address) }),
    call: async (address: string, method: string, body: Body) => {
      log.push(`${method} ${address}${describe(body)}`)
      await pause(clock, 10)
      if (script.callError !== undefined) throw script.callError
      return { age: script.stale.includes(address) ? 5000 : 0 }
    },
    stream: async (
      address: string,
      _method: string,
      body: Body,
      receive: (line: unknown) => void,
      signal: AbortSignal,
    ) => {
      const ended = deferred<Error | undefined>()
      log.push(`open ${address}${describe(body)}`)
      stream = { receive, ended }
      signal.addEventListener('abort', () => {
        ended.resolve(new Error('aborted'))
      })
      const error = await ended.promise
      if (error !== undefined) throw error
    },
  }
  const servers = {
    addresses: () => script.addresses,
    get hasCurrent() {
      return script.hasCurrent
    },
    get isDown() {
      return script.isDown
    },
    failed: () => log.push('check servers'),
    recheck: () => pause(clock, 500),
    backOff: (failures: number, signal: AbortSignalLike) => {
      log.push(`back off ${failures}`)
      return pause(clock, 1000, signal)
    },
  }
  const feed = new ViewFeed({ rpc, servers, clock, log: new RecordingLog() } as never, {
    requests: () => [...views.values()],
    isEmpty: () => views.size === 0,
    apply: () => script.appliesUpdates,
    onDisconnected: () => log.push('disconnected'),
  })
  return {
    feed,
    clock,
    script,
    add: (name: string): void => {
      views.set(name, view(name))
      feed.add(view(name))
    },
    remove: (name: string): void => {
      views.delete(name)
      feed.remove(view(name))
    },
    /** Sends a line on the latest stream. */
    send: (line: object): void => {
      stream.receive(line)
    },
    /** Sends status lines. By default they announce a long interval, so that the stream is never late. */
    status: (count: number, fields: object = {}): void => {
      for (let sent = 0; sent < count; sent++) stream.receive({ hello: true, age: 0, next: 100_000, ...fields })
    },
    end: (error?: Error): void => {
      stream.ended.resolve(error)
    },
    /** Advances the clock, and returns what the feed has done since the last call. */
    effects: async (ms = 0): Promise<string> => {
      await clock.advance(ms)
      return log.splice(0).join(', ')
    },
  }
}
