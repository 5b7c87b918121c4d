import type { Test } from 'tap'
import { upstreamRoute, ViewHub, Views, type ViewsOptions } from '../../../src/cluster/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import type { FairLimiter } from '../../../src/lib/async/fair-limiter.js'
import type { Settings } from '../../../src/config/index.js'
import { createRpcClient, type RpcServer } from '../../../src/cluster/rpc/index.js'
import { RecordingLog } from '../../support/recording-log.js'
import { testSelector } from '../../support/selector.js'
import { testRpcServer } from '../../support/rpc-server.js'
import { serve, type Served } from './serve.js'

export interface TestServer extends Served {
  readonly hub: ViewHub
  readonly address: string
  /** The targets of the requests that were forwarded to this server. */
  readonly forwarded: () => readonly string[]
  stop(): Promise<void>
  start(port?: number): Promise<void>
}

/** Starts a server whose cluster port serves views and forwarded requests. The port is reused after a restart. */
export async function server(
  t: Test,
  at = 0,
  options: Parameters<typeof serve>[2] = {},
  overrides: Partial<Settings> = {},
): Promise<TestServer> {
  const served = await serve(t, overrides, options)
  const hub = new ViewHub({ catalog: served.catalog, clock: systemClock })
  const forwarded: string[] = []
  let port = at
  let rpc: RpcServer | undefined
  const start = async (on = port): Promise<void> => {
    rpc = testRpcServer({ port: on })
    hub.register(rpc)
    rpc.serveApi((request, response, from) => {
      forwarded.push(request.url ?? '')
      served.server.serve(request, response, from)
    })
    await rpc.start()
    port = rpc.ports.lan
  }
  await start()
  t.teardown(() => rpc?.close())
  const stop = async (): Promise<void> => {
    await rpc?.close()
  }
  return { ...served, hub, address: `127.0.0.1:${port}`, forwarded: () => forwarded, stop, start }
}

const clientSettings: Partial<Settings> = { nodeName: 'c1', server: false, engine: 'none', hasNoRole: false }

/** Starts a client agent that uses the servers at these addresses. */
export async function client(
  t: Test,
  addresses: readonly string[],
  {
    maxExactViews,
    maxBytes,
    rateLimit,
    rpcLimiter,
    clock = systemClock,
    ...overrides
  }: Partial<Settings>
    & Partial<Pick<ViewsOptions, 'maxExactViews' | 'maxBytes' | 'rateLimit' | 'clock'>> & {
      readonly rpcLimiter?: FairLimiter
    } = {},
): Promise<Served & { readonly views: Views }> {
  const rpc = createRpcClient({ clock: systemClock })
  const servers = testSelector(rpc, () => addresses)
  servers.start()
  const views = new Views({
    rpc,
    servers,
    clock,
    log: new RecordingLog(),
    ...(maxExactViews !== undefined && { maxExactViews }),
    ...(maxBytes !== undefined && { maxBytes }),
    ...(rateLimit && { rateLimit }),
  })
  const served = await serve(
    t,
    { ...clientSettings, ...overrides },
    { forward: { servers: upstreamRoute(rpc, servers), views, ...(rpcLimiter && { rpcLimiter }) } },
  )
  t.teardown(() => {
    views.close()
    servers.close()
    rpc.close()
  })
  return { ...served, views }
}
