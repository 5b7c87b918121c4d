import { Agent, resolveNodeId, watchCatalogNode } from '../agent/index.js'
import { RemoteExec } from '../consumers/exec/index.js'
import { checkProxies, createCheckRunner, type CheckRunner } from '../checks/index.js'
import { logMembers, rpcLimitOf, type Membership } from '../cluster/index.js'
import type { Clock } from '../lib/async/clock.js'
import { errorMessage, type MusterError } from '../lib/errors.js'
import type { DnsServer } from '../dns/index.js'
import type { HttpServer } from '../http/index.js'
import type { Logger, LogHub } from '../lib/telemetry/index.js'
import { reloadSystemCas } from '../lib/tls/index.js'
import { AgentTokens } from './acl/agent-tokens.js'
import { openTokenAudit } from './open-token-audit.js'
import { retainName } from './acl/retain-name.js'
import { maskOwnKeys } from './mask-own-keys.js'
import { openAgentRpc } from './cluster/agent-rpc.js'
import { AgentCertificates } from './cluster/certificates.js'
import { clientRole } from './roles/client-role.js'
import { Closers } from './startup/closers.js'
import { registerClusterMetrics } from './cluster/cluster-metrics.js'
import { RateLimitedViews } from './cluster/rate-limited-views.js'
import { withEnrollment } from './roles/enrolling-role.js'
import { markFormat, removeStaleTempFiles } from './startup/data-dir.js'
import { openMachine } from './cluster/open-machine.js'
import { openIdentities } from './cluster/identity.js'
import { watchKeyUse } from './cluster/watch-key-use.js'
import { persistRole } from './startup/role-file.js'
import { isSingleServer } from '../config/index.js'
import { openDns } from './open-dns.js'
import { openHttp } from './open-http.js'
import { serveOwnHealth } from './serve-own-health.js'
import { openMetrics } from './open-metrics.js'
import { openDenials } from './acl/acl-denials.js'
import { ClientListeners } from './client-listeners.js'
import { openHttpAcl } from './open-http-acl.js'
import type { StartConfig } from './startup/read-config.js'
import type { AgentRole, RoleDeps } from './roles/role.js'
import type { GateRunner } from '../deploy/gate/index.js'
import { openGate } from './open-gate.js'
import { DeclaredTemplates } from './consumers/declared-templates.js'
import { DeclaredWatches } from './consumers/declared-watches.js'
import { withAgentToken } from './consumers/local-api.js'
import type { MoveFailures } from './roles/move-failures.js'
import { PreviousStore } from './roles/previous-store.js'
import { agentProblems } from './agent-problems.js'
import { ProblemList } from './problems/problem-list.js'
import { writeLocations, WriteProblems } from './problems/write-problems.js'

export interface DaemonOptions {
  readonly config: StartConfig
  readonly logs: LogHub
  readonly moveFailures: MoveFailures
  /** What earlier runs in this process have done. */
  readonly history: { hasChangedAddress: boolean; isDamaged?: boolean }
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
  const { config, logs, moveFailures, sharesProcess = false, clock, random, restart, onFatal } = options
  const { settings, persistence } = config
  const log = logs.root

  const writes = closers.own('failed writes', new WriteProblems(writeLocations(settings), clock, log.child('agent')))

  // The node's identity. Server code is loaded now, not on first use: an upgrade may remove a running agent's files.
  const server = settings.engine === 'none' ? undefined : await import('./roles/open-server.js')
  const metrics = openMetrics(settings, { clock, log: log.child('metrics'), closers, sharesProcess })
  server?.guardEmptyStart(settings, log.child('store'))
  const singleServerStore = isSingleServer(settings)
    ? await server?.openSingleServerStore(settings, log.child('store'))
    : undefined
  if (singleServerStore !== undefined) closers.own('store', singleServerStore)
  // Read after opening the store, which fails if another agent owns the directory.
  const nodeId = resolveNodeId(settings)

  // What every role needs. Some of it notifies the agent, which depends on the role and so does not exist yet.
  let running: Agent | undefined = undefined
  let gate: GateRunner | undefined = undefined
  const beforeFailure = (): void => gate?.readDisk()
  const denials = openDenials(clock, log.child('acl'))
  const certificates = new AgentCertificates(settings, { clock, metrics, onChange: () => running?.namedFilesChanged() })
  closers.own('certificates', certificates)
  const tokens = new AgentTokens(settings, log.child('acl'))
  const identities = openIdentities(settings, { nodeId, clock, log, files: certificates.internalRpc, tokens })
  const rpc = await openAgentRpc(settings, { clock, log, metrics, closers, denials, identity: identities.agent })
  const views = new RateLimitedViews(settings, tokens, metrics)
  const { secrets } = config.initial.load
  maskOwnKeys(secrets, tokens, identities.agent.keyring)
  const problems = new ProblemList(metrics, secrets)
  problems.add(writes.problems, () => [...rpc.guard.problems(), ...rpc.wanGuard.problems()])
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
    serversChanged: () => running?.serversChanged(),
    secrets,
    proxies,
    checkTls: certificates.checks,
    beforeFailure,
    machine: openMachine({
      config,
      history: options.history,
      restartAtNewAddress: options.restartAtNewAddress,
      clock,
      log,
      problems,
      closers,
      agent: () => running,
      membership: () => running && membership,
    }),
    load: config.initial.load,
    persistence,
    previousStore:
      singleServerStore === undefined
        ? await PreviousStore.inspect({ settings, declared: config.initial.load.declared, nodeId, clock, log })
        : undefined,
  }

  // The role: a server or a client agent.
  if (settings.engine !== 'etcd') deps.previousStore?.markUnused()
  const opened = await (server?.openRole(deps, options, singleServerStore)
    ?? clientRole(deps, { persistence, restart }))
  const role = withEnrollment(opened, deps, { config, restart })
  const { catalog, callers } = role
  // The directory is not locked until this point, by the store or by etcd.
  if (settings.dataDir !== '') {
    removeStaleTempFiles(settings.dataDir, log)
    markFormat(settings.dataDir, log)
    persistence.repairJournal()
  }
  config.persistLastGood()
  const membership: Membership = server?.openMembership(role, deps, options) ?? role.membership

  // This node's services and checks.
  const runners: CheckRunner[] = []
  const agent = new Agent({
    settings,
    nodeId,
    bootId: deps.machine.bootId,
    initial: config.initial,
    source: config.source,
    configPaths: config.paths,
    readsAnyName: config.format !== undefined,
    watchNode: role.watchNode ?? watchCatalogNode(catalog),
    acl: callers && { callerOf: secret => callers.of(secret), catalog: role.forward.servers ? undefined : catalog },
    target: role.syncTarget,
    isStoreFailing: role.isStoreFailing,
    tokens,
    membership,
    createRunner: runnerDeps => {
      const tls = certificates.checks
      const runner = createCheckRunner({ ...runnerDeps, tls, proxies, beforeFailure, log: log.child('checks') })
      runners.push(runner)
      return runner
    },
    persistence,
    clock,
    random,
    log,
    metrics,
    readNamedFiles: (next, origin) => certificates.update(next, origin),
    stop: options.stop,
  })
  running = agent
  config.setKnownServices(() => agent.knownServices())

  // DNS and HTTP. Templates and remote execution use the HTTP API, which in turn reports on or notifies them.
  const { acl, access } = openHttpAcl(role, deps)
  const init =
    server
    && new server.ClusterInit({
      config,
      agent,
      membership,
      identity: identities.agent,
      rpcServer: rpc.server,
      localCredential: access?.localCredential,
      restart,
      clock,
      log,
    })
  const dns = openDns(deps, role, agent)
  const templates = new DeclaredTemplates({
    agent,
    api: () => http,
    clusterChange: role.clusterChange,
    tokens,
    clock,
    lastGood: persistence.templateSources,
    baselines: persistence.templateBaselines,
    log: log.child('template'),
    metrics,
  })
  const http: HttpServer = openHttp(deps, role, {
    agent,
    membership,
    acl,
    access,
    init,
    certificates: certificates.https,
    dns,
    templates,
    logs,
    stopAgent: options.stopOnCommand,
    internalEvents: event => {
      remoteExec?.handleEvent(event)
    },
  })
  const remoteExec = settings.cluster.disableRemoteExec
    ? undefined
    : new RemoteExec({ api: withAgentToken(http, tokens), node: settings.nodeName, clock, log: log.child('exec') })
  problems.add(
    ...agentProblems(deps, { config, moveFailures, role, dns, http, templates, agent, certificates, runners }),
  )
  const watches = new DeclaredWatches({ agent, source: http, clock, log: log.child('watch') })
  problems.add(() => watches.problems())
  const tokenAudit = openTokenAudit(deps, role, agent)
  gate = openGate(deps, { agent, role, templates, watches, tokenAudit, persistence })
  rpc.server.serveApi(http.serve)
  registerClusterMetrics(metrics, membership, catalog)

  // Reloads and new tokens reach every component.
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
    role.changeLog?.update(next)
    if (role.forward.rpcLimiter !== undefined) role.forward.rpcLimiter.limit = rpcLimitOf(next.limits)
    rpc.server.setConnectionLimit(next.cluster.rpcMaxConnsPerClient)
  })
  agent.onReload(({ cause, isDelayed, needsRestart }, scope) => {
    if (cause !== 'file') reloadSystemCas()
    role.declarations?.update({
      declared: agent.declared,
      settings: agent.settings,
      files: agent.files,
      isExplicit: cause !== 'file',
      isNewRevision: scope === 'revision',
      isDelayed,
    })
    role.externalChecks?.update(agent.settings)
    role.snapshots?.update(agent.settings.snapshots, needsRestart)
  })

  // DNS and HTTP start before the role, so that they respond while it joins the cluster.
  const onResolved = (): void => {
    agent.namedFilesChanged()
  }
  const listeners = new ClientListeners({ settings, dns, http, clock, log, onResolved })
  problems.add(listeners.problems)
  closers.own('listeners', listeners)
  closers.onClosing(() => {
    // A server that has just found its copy damaged must not end its blocking queries with results from that copy.
    if (options.history.isDamaged !== true || role.forward.servers !== undefined) return
    http.dropConnections()
    void listeners.close()
  })
  await listeners.start(options.isService)
  await role.start()
  const memberLog = logMembers({ self: nodeId, membership, catalog, clock, log: log.child('cluster') })
  closers.own('log of members', memberLog)
  persistRole(settings)
  const name = retainName({ settings, nodeId, tokens, load: deps.load, restart, clock, log }, role)
  closers.own('node name', name)
  closers.own('agent', agent)
  closers.own('gate', gate)
  gate.start()
  serveOwnHealth(deps, { agent, role, dns, http })
  watchKeyUse(deps, { agent, membership, catalog })
  await startAgent(agent, role, log.child('agent'))

  // Watches and templates start last, because they use the HTTP API.
  closers.own('watches', watches)
  if (remoteExec !== undefined) closers.own('jobs of other agents', remoteExec)
  watches.start()
  tokenAudit?.start()
  closers.own('templates', templates)
  templates.start()
  closers.add('last results of checks', () => {
    gate.flush()
  })
  closers.add('requests forwarded by agents', () => rpc.server.drain())
  return {
    agent,
    membership,
    nodeId,
    http,
    dns,
    problems,
    cluster: { ...rpc.server.ports, encrypted: identities.agent.keyring !== undefined },
    close: () => closers.close(),
  }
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
