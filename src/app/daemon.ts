import type { Agent } from '../agent/index.js'
import { RemoteExec } from '../consumers/exec/index.js'
import { logMembers, rpcLimitOf, type Membership } from '../cluster/index.js'
import { errorMessage } from '../lib/errors.js'
import type { DnsServer } from '../dns/index.js'
import type { HttpServer } from '../http/index.js'
import type { Logger } from '../lib/telemetry/index.js'
import { reloadSystemCas } from '../lib/tls/index.js'
import { openTokenAudit } from './open-token-audit.js'
import { retainName } from './acl/retain-name.js'
import { clientRole } from './roles/client-role.js'
import { Closers } from './startup/closers.js'
import { registerClusterMetrics } from './cluster/cluster-metrics.js'
import { withEnrollment } from './roles/enrolling-role.js'
import { markFormat, removeStaleTempFiles } from './startup/data-dir.js'
import { watchKeyUse } from './cluster/watch-key-use.js'
import { persistRole } from './startup/role-file.js'
import { openDns } from './open-dns.js'
import { openHttp } from './open-http.js'
import { serveOwnHealth, type ServedParts } from './serve-own-health.js'
import { ClientListeners } from './client-listeners.js'
import { type AgentRole, type RoleDeps, type ProcessDeps, hasOwnCatalog } from './roles/role.js'
import { openGate } from './open-gate.js'
import { DeclaredTemplates } from './consumers/declared-templates.js'
import { DeclaredWatches } from './consumers/declared-watches.js'
import { withAgentToken } from './consumers/local-api.js'
import { agentProblems } from './agent-problems.js'
import type { ProblemList } from './problems/problem-list.js'
import { type LaterParts, openRoleDeps } from './open-role-deps.js'
import type { UserEvent } from '../catalog/index.js'
import { openAgent } from './open-agent.js'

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
export async function startDaemon(options: ProcessDeps): Promise<Daemon> {
  const closers = new Closers(options.logs.root.child('daemon'))
  try {
    return await start(options, closers)
  } catch (error) {
    await closers.close()
    throw error
  }
}

async function start(options: ProcessDeps, closers: Closers): Promise<Daemon> {
  // Server code is loaded now, not on first use: an upgrade may remove a running agent's files.
  const server = options.config.settings.engine === 'none' ? undefined : await import('./roles/open-server.js')
  const running: LaterParts = {}
  const { deps, singleServerStore } = await openRoleDeps(options, { closers, server, running })
  const { settings, nodeId, rpc, problems, clock, log } = deps

  // The role: a server or a client agent.
  const role = withEnrollment(await (server?.openRole(deps, singleServerStore) ?? clientRole(deps)), deps)
  const { catalog } = role
  maintainDataDir(deps)
  const membership = server?.openMembership(role, deps) ?? role.membership

  // This node's services and checks.
  const { agent, runners } = openAgent(deps, role, membership)
  running.agent = agent
  running.membership = membership

  // DNS and HTTP. Templates and remote execution use the HTTP API, which in turn reports on or notifies them.
  const dns = openDns(deps, role, agent)
  const templates = openTemplates(deps, role, agent, () => http)
  const internalEvents = (event: UserEvent): void => remoteExec?.handleEvent(event)
  const http: HttpServer = openHttp(deps, role, { agent, membership, dns, templates, internalEvents, server })
  const remoteExec = openRemoteExec(deps, http)
  problems.add(...agentProblems(deps, { role, dns, http, templates, agent, runners }))
  const watches = new DeclaredWatches({ agent, source: http, clock, log: log.child('watch') })
  problems.add(() => watches.problems())
  const tokenAudit = openTokenAudit(deps, role, agent)
  const gate = openGate(deps, { agent, role, templates, watches, tokenAudit })
  running.gate = gate
  rpc.server.serveApi(http.serve)
  registerClusterMetrics(deps.metrics, membership, catalog)
  const served = { agent, role, dns, http }
  forwardChanges(deps, served)

  // DNS and HTTP start before the role, so that they respond while it joins the cluster.
  await startListeners(deps, served)
  await role.start()
  closers.own('log of members', logMembers({ self: nodeId, membership, catalog, clock, log: log.child('cluster') }))
  persistRole(settings)
  closers.own('node name', retainName(deps, role))
  closers.own('agent', agent)
  closers.own('gate', gate).start()
  serveOwnHealth(deps, served)
  watchKeyUse(deps, { agent, membership, catalog })
  await startAgent(agent, role, log.child('agent'))

  // Watches and templates start last, because they use the HTTP API.
  closers.own('watches', watches)
  if (remoteExec !== undefined) closers.own('jobs of other agents', remoteExec)
  watches.start()
  tokenAudit?.start()
  closers.own('templates', templates).start()
  closers.add('last results of checks', () => {
    gate.flush()
  })
  closers.add('requests forwarded by agents', () => rpc.server.drain())
  const cluster = { ...rpc.server.ports, encrypted: deps.identities.agent.keyring !== undefined }
  return { agent, membership, nodeId, http, dns, problems, cluster, close: () => closers.close() }
}

/** Call it once the role is open, so that an agent that the store or etcd rejects changes nothing. */
function maintainDataDir({ config, settings, log }: RoleDeps): void {
  if (settings.dataDir !== '') {
    removeStaleTempFiles(settings.dataDir, log)
    markFormat(settings.dataDir, log)
    config.persistence.repairJournal()
  }
  config.persistLastGood()
}

const openTemplates = (
  { config, tokens, clock, log, metrics }: RoleDeps,
  role: AgentRole,
  agent: Agent,
  api: () => HttpServer,
): DeclaredTemplates =>
  new DeclaredTemplates({
    agent,
    api,
    clusterChange: hasOwnCatalog(role) ? undefined : role.clusterChange,
    tokens,
    clock,
    lastGood: config.persistence.templateSources,
    baselines: config.persistence.templateBaselines,
    log: log.child('template'),
    metrics,
  })

const openRemoteExec = ({ settings, tokens, clock, log }: RoleDeps, http: HttpServer): RemoteExec | undefined =>
  settings.cluster.disableRemoteExec
    ? undefined
    : new RemoteExec({ api: withAgentToken(http, tokens), node: settings.nodeName, clock, log: log.child('exec') })

/** Lets reloads and new tokens reach every component. */
function forwardChanges({ logs, tokens, views, rpc }: RoleDeps, { agent, role, dns, http }: ServedParts): void {
  const server = role.kind === 'client' ? undefined : role
  tokens.onSet(() => {
    agent.tokensChanged()
  })
  agent.onSettings(next => {
    logs.setLevel(next.log.level)
    tokens.update(next)
    views.update(next)
    dns.update(next)
    http.update(next)
    server?.mirror.update(next)
    server?.changeLog.update(next)
    if (role.forward.rpcLimiter !== undefined) role.forward.rpcLimiter.limit = rpcLimitOf(next.limits)
    rpc.server.setConnectionLimit(next.cluster.rpcMaxConnsPerClient)
  })
  agent.onReload(({ cause, isDelayed, needsRestart }, scope) => {
    if (cause !== 'file') reloadSystemCas()
    server?.declarations.update({
      declared: agent.declared,
      settings: agent.settings,
      files: agent.files,
      isExplicit: cause !== 'file',
      isNewRevision: scope === 'revision',
      isDelayed,
    })
    server?.externalChecks.update(agent.settings)
    server?.snapshots.update(agent.settings.snapshots, needsRestart)
  })
}

async function startListeners(deps: RoleDeps, { agent, role, dns, http }: ServedParts): Promise<void> {
  const { settings, history, problems, closers, clock, log } = deps
  const onResolved = (): void => {
    agent.namedFilesChanged()
  }
  const listeners = closers.own('listeners', new ClientListeners({ settings, dns, http, clock, log, onResolved }))
  problems.add(listeners.problems)
  closers.onClosing(() => {
    // A server that has just found its copy damaged must not end its blocking queries with results from that copy.
    if (history.isDamaged !== true || !hasOwnCatalog(role)) return
    http.dropConnections()
    void listeners.close()
  })
  await listeners.start(deps.isService)
}

/**
 * Starts the agent. An agent with its own catalog waits for the first sync. Others do not, because their servers may be
 * down indefinitely.
 */
async function startAgent(agent: Agent, role: AgentRole, log: Logger): Promise<void> {
  if (role.kind === 'single-server') {
    await agent.start()
    return
  }
  agent.start().catch((error: unknown) => {
    log.error('failed to sync local state to the catalog', { error: errorMessage(error) })
  })
}
