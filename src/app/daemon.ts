import { Agent, resolveNodeId } from '../agent/index.js'
import { RemoteExec } from '../consumers/exec/index.js'
import { checkProxies, createCheckRunner } from '../checks/index.js'
import { logChanges, rpcLimitOf, type Membership } from '../cluster/index.js'
import type { Clock } from '../lib/async/clock.js'
import { errorMessage, type MusterError } from '../lib/errors.js'
import { createDnsServer, lookup, type DnsServer } from '../dns/index.js'
import { createHttpServer, type HttpServer, type HttpServerOptions } from '../http/index.js'
import type { Logger, LogHub, Metrics } from '../lib/telemetry/index.js'
import { watchPlan, Watches } from '../consumers/watch/index.js'
import { AgentTokens } from './acl/agent-tokens.js'
import { connectionsPerClient, openAgentRpc } from './cluster/agent-rpc.js'
import { AgentCertificates } from './cluster/certificates.js'
import { clientRole } from './roles/client-role.js'
import { Closers } from './lifecycle/closers.js'
import { registerClusterMetrics } from './cluster/cluster-metrics.js'
import { RateLimitedViews } from './cluster/rate-limited-views.js'
import { withEnrollment, type EnrollingRole } from './enrollment/enrolling-role.js'
import { markFormat, removeStaleTempFiles } from './lifecycle/data-dir.js'
import { openMachine } from './cluster/open-machine.js'
import { openIdentities } from './cluster/identity.js'
import { persistRole } from './lifecycle/role-file.js'
import { isSingleServer, type Settings } from '../config/index.js'
import { openMetrics } from './open-metrics.js'
import { openWebUi } from './web-ui-files.js'
import { openDenials } from './acl/acl-denials.js'
import { ClientListeners } from './client-listeners.js'
import { openHttpAcl } from './acl/http-acl.js'
import type { StartConfig } from './lifecycle/read-config.js'
import type { AgentRole, RoleDeps } from './roles/role.js'
import { DeclaredTemplates } from './declared-templates.js'
import { withAgentToken } from './local-api.js'
import type { MoveFailures } from './roles/move-failures.js'
import { PreviousStore } from './roles/previous-store.js'
import { agentProblems } from './problems/index.js'
import { ProblemList } from './problems/problem-list.js'

export interface DaemonOptions {
  readonly config: StartConfig
  readonly logs: LogHub
  readonly moveFailures: MoveFailures
  /** What earlier runs in this process have done. */
  readonly history: { hasChangedAddress: boolean }
  /** Whether a service manager runs the agent, so that the machine may still be booting. */
  readonly isService: boolean
  /** Whether other agents run in this process, as in a simulation. The agent then has no metrics of the process. */
  readonly sharesProcess?: boolean
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  /** Requests that the process stop, after a leave request. */
  readonly stop: () => void
  /** Does what a stop signal does, or the restart signal. */
  readonly stopOnCommand: (isRestart: boolean) => Promise<string | undefined>
  /** Restarts the agent within the process, in another role or with another node ID. */
  readonly restart: () => void
  readonly restartAtNewAddress: () => void
  /** Exits the process with a fatal error. */
  readonly onFatal: (error: MusterError) => void
}

/** The wired components of an agent process. */
export interface Daemon {
  readonly agent: Agent
  readonly membership: Membership
  readonly nodeId: string
  readonly http: HttpServer
  readonly dns: DnsServer
  readonly problems: ProblemList
  /** Bound cluster ports (0 if not bound), and whether other agents can authenticate on them. */
  readonly cluster: { readonly lan: number; readonly wan: number; readonly encrypted: boolean }
  /** Stops all components in reverse start order. The node stays in the catalog unless it has left. */
  close(): Promise<void>
}

/**
 * Starts the components in dependency order and resolves once the agent serves requests. An agent with its own catalog
 * has synced its entries by then; any other may still be joining the cluster. If a component fails, those already
 * started are stopped and the promise rejects with its error.
 */
export async function startDaemon(options: DaemonOptions): Promise<Daemon> {
  const closers = new Closers(options.logs.root.child('daemon'))
  try {
    return await start(options, closers)
  } catch (error) {
    await closers.close()
    throw error
  }
}

async function start(options: DaemonOptions, closers: Closers): Promise<Daemon> {
  const { config, logs, clock, random, onFatal } = options
  const { settings } = config
  const log = logs.root
  // Loaded now, not on first use: an upgrade may remove the files of a running agent.
  const server = settings.engine === 'none' ? undefined : await import('./roles/open-server.js')
  const metrics = openMetrics(settings, { ...options, log: log.child('metrics'), closers })
  const singleServerStore = isSingleServer(settings)
    ? await server?.openSingleServerStore(settings, log.child('store'))
    : undefined
  if (singleServerStore !== undefined) closers.add('store', () => singleServerStore.close())
  // Read after opening the store, which fails if another agent owns the directory.
  const nodeId = resolveNodeId(settings)
  const denials = openDenials(clock, log.child('acl'))
  let running: Agent | undefined
  const onChange = (): void => running?.namedFilesChanged()
  const certificates = openCertificates(settings, closers, { clock, metrics, onChange })
  const tokens = new AgentTokens(settings, log.child('acl'))
  const identities = openIdentities(settings, { nodeId, clock, log, files: certificates.internalRpc, tokens })
  const rpc = await openAgentRpc(settings, { clock, log, metrics, closers, denials, identity: identities.agent })
  const serversChanged = (): void => running?.serversChanged()
  const views = new RateLimitedViews(settings, tokens, metrics)
  const problems = new ProblemList(metrics)
  problems.add(() => [...rpc.guard.problems(), ...rpc.wanGuard.problems()])
  const { secrets } = config.initial.load
  const proxies = checkProxies(settings, process.env, secrets, message => {
    log.child('checks').warn(message)
  })
  const deps: RoleDeps = {
    settings,
    tokens,
    views,
    denials,
    nodeId,
    rpc,
    identities,
    clock,
    random,
    log,
    metrics,
    problems,
    closers,
    onFatal,
    serversChanged,
    secrets,
    proxies,
    checkTls: certificates.checks,
    machine: openMachine({ ...options, log, problems, closers, agent: () => running }),
    load: config.initial.load,
    previousStore:
      singleServerStore === undefined ? await PreviousStore.inspect({ settings, nodeId, clock, log }) : undefined,
  }
  if (settings.engine !== 'etcd') deps.previousStore?.markUnused()
  const opened = await (server?.openRole(deps, options, singleServerStore)
    ?? clientRole({ ...deps, persistence: config.persistence, restart: options.restart }))
  const role = withEnrollment(opened, { ...deps, config, restart: options.restart })
  // The directory is not locked until this point, by the store or by etcd.
  if (settings.dataDir !== '') for (const step of [removeStaleTempFiles, markFormat]) step(settings.dataDir, log)
  config.persistLastGood()
  const membership = server?.openMembership(role, deps, options) ?? role.membership
  const context: DaemonContext = { options, nodeId, role, membership, metrics, problems, tokens, certificates }
  const agent = (running = createAgent(context, deps))
  config.setKnownServices(() => agent.services().keys())
  const httpAcl = openHttpAcl(role, deps)
  const init = server && new server.ClusterInit({ ...options, ...deps, ...httpAcl, agent, membership })
  const servers = createServers(context, agent, { ...httpAcl, init })
  problems.add(...agentProblems({ ...options, ...deps, ...servers, agent, certificates }))
  rpc.server.serveApi(servers.http.serve, servers.http.serveBatched)
  propagateSettings(agent, servers, { ...deps, role }, options)
  await startComponents(context, agent, servers, closers)
  closers.add('requests forwarded by agents', () => rpc.server.drain())
  return {
    agent,
    membership,
    nodeId,
    http: servers.http,
    dns: servers.dns,
    problems,
    cluster: { ...rpc.server.ports, encrypted: identities.agent.keyring !== undefined },
    close: () => closers.close(),
  }
}

/** Propagates reloaded settings and agent token changes to every component. */
function propagateSettings(
  agent: Agent,
  { dns, http }: Servers,
  { tokens, role, views, rpc }: RoleDeps & { readonly role: AgentRole },
  { logs }: DaemonOptions,
): void {
  tokens.onSet(() => {
    agent.tokensChanged()
  })
  agent.onSettings(next => {
    logs.setLevel(next.log.level)
    tokens.update(next)
    views.update(next)
    dns.update(next)
    http.update(next)
    role.mirror?.update(next)
    role.snapshots?.update(next.snapshots)
    role.changeLog?.update(next)
    if (role.forward.rpcLimiter !== undefined) role.forward.rpcLimiter.limit = rpcLimitOf(next.limits)
    rpc.server.setConnectionLimit(connectionsPerClient(next))
  })
  agent.onReload(({ cause, isDelayed }) => {
    role.declarations?.update({
      declared: agent.declared,
      settings: agent.settings,
      files: agent.files,
      isExplicit: cause !== 'file',
      isDelayed,
    })
    role.externalChecks?.update(agent.settings)
  })
}

interface DaemonContext {
  readonly options: DaemonOptions
  readonly nodeId: string
  readonly role: EnrollingRole
  readonly membership: Membership
  readonly metrics: Metrics
  readonly problems: ProblemList
  readonly tokens: AgentTokens
  readonly certificates: AgentCertificates
}

interface Servers {
  readonly dns: DnsServer
  readonly http: HttpServer
  /** Runs remote exec jobs; undefined if remote exec is disabled. */
  readonly remoteExec: RemoteExec | undefined
  readonly templates: DeclaredTemplates
}

function openCertificates(
  settings: Settings,
  closers: Closers,
  deps: ConstructorParameters<typeof AgentCertificates>[1],
): AgentCertificates {
  const certificates = new AgentCertificates(settings, deps)
  closers.add('certificates', () => {
    certificates.close()
  })
  return certificates
}

function createAgent(
  { options, nodeId, role, membership, metrics, tokens, certificates }: DaemonContext,
  { checkTls: tls, proxies }: RoleDeps,
): Agent {
  const { config, logs, clock, random, stop } = options
  return new Agent({
    settings: config.settings,
    nodeId,
    initial: config.initial,
    source: config.source,
    configPaths: config.paths,
    readsAnyName: config.format !== undefined,
    catalog: role.catalog,
    target: role.syncTarget,
    tokens,
    membership,
    createRunner: deps => createCheckRunner({ ...deps, tls, proxies, log: logs.root.child('checks') }),
    persistence: config.persistence,
    clock,
    random,
    log: logs.root,
    metrics,
    readNamedFiles: (settings, origin) => certificates.update(settings, origin),
    stop,
  })
}

const isDnsReady = ({ isSingleServer, catalog }: AgentRole, agent: Agent): boolean =>
  isSingleServer ? agent.readiness().ready : catalog.loaded

function createServers(
  { options, role, membership, metrics, problems, certificates, tokens }: DaemonContext,
  agent: Agent,
  httpDeps: ReturnType<typeof openHttpAcl> & Pick<HttpServerOptions, 'init'>,
): Servers {
  const { config, logs, clock, random } = options
  const { settings } = config
  const { catalog } = role
  const log = logs.root
  const dns = createDnsServer({
    settings,
    catalog,
    ready: () => isDnsReady(role, agent),
    log: log.child('dns'),
    metrics,
    clock,
    random,
    ...role.dns,
    ...(role.localEntries && { fallback: role.localEntries(agent) }),
  })
  const templates = new DeclaredTemplates({
    agent,
    api: () => http,
    clusterChange: role.clusterChange,
    tokens,
    clock,
    lastGood: config.persistence.templateSources,
    baselines: config.persistence.templateBaselines,
    log: log.child('template'),
    metrics,
  })
  const http: HttpServer = createHttpServer({
    ...role,
    ...httpDeps,
    settings,
    certificates: certificates.https,
    agent,
    catalog,
    membership,
    logs,
    metrics,
    clock,
    random,
    templates,
    problems,
    webUi: openWebUi(settings),
    lookupDns: settings.ports.dns < 0 ? undefined : (name, type) => lookup(dns, name, type),
    dnsQueries: () => dns.totalQueries,
    stopAgent: options.stopOnCommand,
    traceDns: name => dns.trace(name),
    internalEvents: event => {
      remoteExec?.handleEvent(event)
    },
  })
  const remoteExec = settings.cluster.disableRemoteExec
    ? undefined
    : new RemoteExec({ api: withAgentToken(http, tokens), node: settings.nodeName, clock, log: log.child('exec') })
  return { dns, http, remoteExec, templates }
}

/**
 * Starts the components. DNS and HTTP start before the role, so that they respond while it joins the cluster. Watches
 * and templates start last because they use the HTTP API.
 */
async function startComponents(
  { options, nodeId, role, membership, metrics, problems }: DaemonContext,
  agent: Agent,
  { dns, http, remoteExec, templates }: Servers,
  closers: Closers,
): Promise<void> {
  const { config, logs, clock } = options
  const log = logs.root
  registerClusterMetrics(metrics, membership, role.catalog)
  const onResolved = (): void => {
    agent.namedFilesChanged()
  }
  const listeners = new ClientListeners({ settings: config.settings, dns, http, clock, log, onResolved })
  problems.add(listeners.problems)
  closers.add('listeners', () => listeners.close())
  await listeners.start(options.isService)
  await role.start()
  const changes = logChanges({ self: nodeId, membership, catalog: role.catalog, clock, log: log.child('cluster') })
  closers.add('log of members', () => {
    changes.close()
  })
  persistRole(config.settings)
  closers.add('agent', () => agent.close())
  await startAgent(agent, role, log.child('agent'))
  const watches = new Watches({ source: http, log: log.child('watch'), clock, secrets: agent.expansion.secrets })
  closers.add('watches', () => watches.close())
  if (remoteExec !== undefined) closers.add('jobs of other agents', () => remoteExec.close())
  runDeclaredWatches(agent, watches, log.child('watch'))
  closers.add('templates', () => templates.close())
  templates.start()
}

/**
 * Starts the agent. An agent with its own catalog waits for the first sync. Others do not, because their servers may be
 * down indefinitely.
 */
async function startAgent(agent: Agent, role: AgentRole, log: Logger): Promise<void> {
  if (role.isSingleServer) {
    await agent.start()
    return
  }
  agent.start().catch((error: unknown) => {
    log.error('failed to sync local state to the catalog', { error: errorMessage(error) })
  })
}

/** Runs the declared watches and updates them on each reload. An invalid watch is logged and skipped. */
function runDeclaredWatches(agent: Agent, watches: Watches, log: Logger): void {
  const update = (): void => {
    watches.update(
      agent.declared.watches.flatMap(declared => {
        try {
          return [watchPlan(declared)]
        } catch (error) {
          log.error('failed to start a watch', { error: errorMessage(error) })
          return []
        }
      }),
    )
  }
  agent.onReload(update)
  update()
}
