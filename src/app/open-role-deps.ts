import { AgentCertificates } from './cluster/certificates.js'
import { AgentTokens } from './acl/agent-tokens.js'
import type { Closers } from './startup/closers.js'
import type { GateRunner } from '../deploy/gate/index.js'
import { PreviousStore } from './roles/previous-store.js'
import { ProblemList } from './problems/problem-list.js'
import type { ProcessDeps, RoleDeps } from './roles/role.js'
import { RateLimitedViews } from './cluster/rate-limited-views.js'
import { type RunningParts, openMachine } from './cluster/open-machine.js'
import type { Store } from '../store/index.js'
import { WriteProblems, writeLocations } from './problems/write-problems.js'
import { checkProxies } from '../checks/index.js'
import { lockDataDir } from './startup/data-dir.js'
import { maskOwnKeys } from './mask-own-keys.js'
import { openAgentRpc } from './cluster/agent-rpc.js'
import { openDenials } from './acl/acl-denials.js'
import { openIdentities } from './cluster/identity.js'
import { openMetrics } from './open-metrics.js'
import { resolveNodeId } from '../agent/index.js'
import { isSingleServer } from '../config/index.js'
import type * as serverCode from './roles/open-server.js'

/** The code that only servers load. */
export type ServerCode = typeof serverCode

/** The parts that depend on the role. They are notified once they exist. */
export type LaterParts = RunningParts & { gate?: GateRunner }

interface Surroundings {
  readonly closers: Closers
  readonly server: ServerCode | undefined
  readonly running: LaterParts
}

/** Opens what every role needs: the node's identity, its tokens and cluster ports, and a single server's store. */
export async function openRoleDeps(
  options: ProcessDeps,
  { closers, server, running }: Surroundings,
): Promise<{ readonly deps: RoleDeps; readonly singleServerStore: Store | undefined }> {
  const { config, logs, sharesProcess = false, clock } = options
  const { settings } = config
  const { load } = config.initial
  const { secrets, declared } = load
  const log = logs.root

  const writes = closers.own('failed writes', new WriteProblems(writeLocations(settings), clock, log.child('agent')))
  const metrics = openMetrics(settings, { clock, log: log.child('metrics'), closers, sharesProcess })
  server?.guardEmptyStart(settings, log.child('store'))
  const singleServerStore = isSingleServer(settings)
    ? await server?.openSingleServerStore(settings, log.child('store'))
    : undefined
  if (singleServerStore !== undefined) closers.own('store', singleServerStore)
  if (settings.dataDir !== '')
    closers.add('lock of the data directory', lockDataDir(settings.dataDir, log.child('agent')))
  const nodeId = resolveNodeId(settings)

  const denials = openDenials(clock, log.child('acl'))
  const onChange = (): void => running.agent?.namedFilesChanged()
  const certificates = closers.own('certificates', new AgentCertificates(settings, { clock, metrics, onChange }))
  const tokens = new AgentTokens(settings, log.child('acl'))
  const identities = openIdentities(settings, { nodeId, clock, log, files: certificates.internalRpc, tokens })
  const rpc = await openAgentRpc(settings, { clock, log, metrics, closers, denials, identity: identities.agent })
  const views = new RateLimitedViews(settings, tokens, metrics)
  maskOwnKeys(secrets, tokens, identities.agent.keyring)
  const problems = new ProblemList(metrics, secrets)
  problems.add(writes.problems, () => [...rpc.guard.problems(), ...rpc.wanGuard.problems()])
  const deps: RoleDeps = {
    ...options,
    settings,
    load,
    secrets,
    nodeId,
    tokens,
    identities,
    certificates,
    rpc,
    views,
    denials,
    log,
    metrics,
    problems,
    closers,
    serversChanged: () => running.agent?.serversChanged(),
    beforeFailure: () => running.gate?.readDisk(),
    proxies: checkProxies(settings, process.env, secrets, message => {
      log.child('checks').warn(message)
    }),
    machine: openMachine({ ...options, log, problems, closers }, running),
    previousStore:
      singleServerStore === undefined
        ? await PreviousStore.inspect({ settings, declared, nodeId, clock, log })
        : undefined,
  }
  if (settings.engine !== 'etcd') deps.previousStore?.markUnused()
  return { deps, singleServerStore }
}
