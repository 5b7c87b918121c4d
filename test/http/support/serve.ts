import type { DenialTracker } from '../../../src/policy/index.js'
import type { Test } from 'tap'
import { Catalog } from '../../../src/catalog/index.js'
import { aclFor } from './acl.js'
import { systemClock, type Clock } from '../../../src/lib/async/clock.js'
import type { Settings } from '../../../src/config/index.js'
import { HttpServer, type ChangeLogs, type HttpServerOptions } from '../../../src/http/index.js'
import { openMemoryStore } from '../../../src/store/index.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { FakeAgentApi } from './fake-agent.js'
import { sendRequest, type TestRequestOptions, type Reply } from './send-request.js'
import { TestLogHub } from './log-hub.js'
import { FakeMembership } from './fake-membership.js'
import { settingsWith } from './settings.js'
import { recordCommits } from '../../changes/support.js'

/** A running HTTP API over a real catalog, with a fake agent and membership. */
export interface Served {
  readonly server: HttpServer
  readonly recordChange: ChangeLogs['record']
  readonly agent: FakeAgentApi
  readonly catalog: Catalog
  readonly membership: FakeMembership
  readonly logs: TestLogHub
  readonly metrics: RecordingMetrics
  readonly settings: Settings
  readonly port: number
  /** Undefined if ACLs are disabled. */
  readonly denials: DenialTracker | undefined
  readonly get: (path: string, options?: TestRequestOptions) => Promise<Reply>
  /** Sends a PUT. Bodies other than strings and Buffers are sent as JSON. */
  readonly put: (path: string, body?: unknown, options?: TestRequestOptions) => Promise<Reply>
}

/** Starts the API on a free port. It closes when the test ends. */
export async function serve(
  t: Test,
  overrides: Partial<Settings> = {},
  options: Partial<
    Pick<
      HttpServerOptions,
      | 'clock'
      | 'forward'
      | 'lastContact'
      | 'alwaysCurrent'
      | 'random'
      | 'coordinates'
      | 'datacenters'
      | 'keyrings'
      | 'unreadLimits'
      | 'maxWatches'
      | 'maxQueuedBytes'
      | 'maxOpenFiles'
      | 'problems'
      | 'declarations'
      | 'externalChecks'
      | 'joinTokens'
      | 'templates'
    >
  > & {
    readonly otherServers?: ChangeLogs['otherServers']
    readonly acl?: boolean
    readonly debug?: boolean
    readonly catalogClock?: Clock
  } = {},
): Promise<Served> {
  const settings = settingsWith(overrides)
  const store = openMemoryStore({ clock: systemClock })
  const catalog = await Catalog.open({ store, clock: options.catalogClock ?? systemClock })
  const agent = new FakeAgentApi(settings)
  const membership = new FakeMembership()
  const logs = new TestLogHub(options.debug)
  const metrics = new RecordingMetrics()
  const access = options.acl === true ? aclFor(t, catalog, settings) : {}
  const { reader, recorder } = recordCommits(t, catalog, { server: settings.nodeName, keyPrefixes: [''] })
  const server = new HttpServer({
    changeLog: {
      record: recorder.record,
      read: reader.read,
      otherServers: options.otherServers ?? (() => []),
    },
    fleet: () => Promise.resolve({ responses: new Map(), voters: undefined }),
    stopAgent: () => Promise.resolve(undefined),
    portsClosed: Promise.resolve(),
    enroll: () => Promise.resolve(false),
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
    coordinates: options.coordinates,
    datacenters: options.datacenters,
    keyrings: options.keyrings,
    maxWatches: options.maxWatches,
    maxQueuedBytes: options.maxQueuedBytes,
    maxOpenFiles: options.maxOpenFiles,
    unreadLimits: options.unreadLimits,
    problems: options.problems,
    declarations: options.declarations,
    externalChecks: options.externalChecks,
    joinTokens: options.joinTokens,
    templates: options.templates,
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
    recordChange: recorder.record,
    server,
    agent,
    catalog,
    membership,
    logs,
    metrics,
    settings,
    port,
    denials: access.access?.denials,
    get: (path, more) => sendRequest(port, path, more),
    put: (path, body, more) => sendRequest(port, path, { method: 'PUT', body, ...more }),
  }
}
