import type { DenialTracker } from '../../../src/acl/policy/index.js'
import type { Test } from 'tap'
import { Catalog } from '../../../src/catalog/index.js'
import { aclFor } from './acl.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import type { Settings } from '../../../src/config/index.js'
import { createHttpServer, type HttpServer, type HttpServerOptions } from '../../../src/http/index.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { AgentTwin } from './agent-twin.js'
import { ask, type AskOptions, type Reply } from './ask.js'
import { TestLogHub } from './log-hub.js'
import { MembershipTwin } from './membership-twin.js'
import { settingsWith } from './settings.js'

/** A running HTTP API over a real catalog, with a fake agent and membership. */
export interface Served {
  readonly server: HttpServer
  readonly agent: AgentTwin
  readonly catalog: Catalog
  readonly membership: MembershipTwin
  readonly logs: TestLogHub
  readonly metrics: RecordingMetrics
  readonly settings: Settings
  readonly port: number
  /** Undefined if ACLs are disabled. */
  readonly refusals: DenialTracker | undefined
  readonly get: (path: string, options?: AskOptions) => Promise<Reply>
  /** Sends a PUT. Bodies other than strings and Buffers are sent as JSON. */
  readonly put: (path: string, body?: unknown, options?: AskOptions) => Promise<Reply>
}

/** Starts the API on a free port. It closes when the test ends. */
export async function serve(
  t: Test,
  parts: Partial<Settings> = {},
  options: Partial<
    Pick<
      HttpServerOptions,
      | 'clock'
      | 'forward'
      | 'lastContact'
      | 'alwaysCurrent'
      | 'random'
      | 'places'
      | 'others'
      | 'keyrings'
      | 'unreadLimits'
    >
  > & { readonly acl?: boolean; readonly debug?: boolean } = {},
): Promise<Served> {
  const settings = settingsWith(parts)
  const store = openMemoryStore({ clock: systemClock })
  const catalog = await Catalog.open({ store, clock: systemClock })
  const agent = new AgentTwin(settings)
  const membership = new MembershipTwin()
  const logs = new TestLogHub(options.debug)
  const metrics = new RecordingMetrics()
  const access = options.acl === true ? aclFor(t, catalog, settings) : {}
  const server = createHttpServer({
    settings,
    agent,
    catalog,
    membership,
    ...access,
    logs,
    metrics,
    clock: options.clock ?? systemClock,
    random: options.random ?? (() => 0),
    alwaysCurrent: options.alwaysCurrent ?? true,
    places: options.places,
    others: options.others,
    keyrings: options.keyrings,
    unreadLimits: options.unreadLimits,
    ...(options.forward && { forward: options.forward }),
    ...(options.lastContact && { lastContact: options.lastContact }),
  })
  await server.start()
  t.teardown(async () => {
    await server.close()
    catalog.close()
    await store.close()
  })
  const port = server.addresses.find(({ kind }) => kind === 'tcp')?.port ?? 0
  return {
    server,
    agent,
    catalog,
    membership,
    logs,
    metrics,
    settings,
    port,
    refusals: access.access?.refusals,
    get: (path, more) => ask(port, path, more),
    put: (path, body, more) => ask(port, path, { method: 'PUT', body, ...more }),
  }
}
