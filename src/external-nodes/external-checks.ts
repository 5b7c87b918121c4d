import type { AgentInfo } from '../catalog/index.js'
import type { CheckDefinition, Declared, Settings } from '../config/index.js'
import { MusterError } from '../lib/errors.js'
import type { Problem } from '../lib/problem.js'
import { count } from '../lib/text/count.js'
import type { Caller } from '../model/acl/access.js'
import type { CheckStatus } from '../model/catalog/health.js'
import type { ObservedCheck } from '../model/observed-check.js'
import { abandonedNodes, catalogChecks, declaredChecks, declaredNodes } from './check-sources.js'
import { LeaderChecks, type LeaderChecksDeps } from './leader-checks.js'
import { observeNode } from './observe-node.js'
import { isNotChecked } from './outputs.js'

/** Maximum nodes that are reported as no longer declared. */
const maxAbandoned = 100

export interface ExternalChecksDeps extends LeaderChecksDeps {
  /** The checks in this server's files, by version. */
  readonly definitions: () => ReadonlyMap<string, CheckDefinition>
  /** Returns the leader if it is another server. */
  readonly otherLeader: () => Pick<AgentInfo, 'id' | 'name'> | undefined
}

/** The checks of nodes without an agent, which a server runs while it is the leader. */
export class ExternalChecks {
  readonly #deps: ExternalChecksDeps
  #settings: Settings
  /** Separate, so that checks from the API cannot delay declared ones. */
  #running: readonly [declared: LeaderChecks, registered: LeaderChecks] | readonly [] = []
  #stopped: Promise<unknown> = Promise.resolve()

  constructor(deps: ExternalChecksDeps, settings: Settings) {
    this.#deps = deps
    this.#settings = settings
  }

  /** The leader task. */
  start(): { close(): void } {
    const { catalog, definitions } = this.#deps
    const settings = (): Settings => this.#settings
    this.#running = [
      new LeaderChecks(this.#deps, settings, declaredChecks(catalog, definitions)),
      new LeaderChecks(this.#deps, settings, catalogChecks(catalog, settings)),
    ]
    return { close: () => void this.stop() }
  }

  /** Resolves once no script runs any more. */
  async stop(): Promise<void> {
    this.#stopped = Promise.all([this.#stopped, ...this.#running.map(checks => checks.close())])
    this.#running = []
    await this.#stopped
  }

  /** Call after every reload, once the declarations have been updated. */
  update(settings: Settings): void {
    this.#settings = settings
    for (const { loop } of this.#running) loop.request()
  }

  get isLeader(): boolean {
    return this.#running.length > 0
  }

  /** Returns the checks of the nodes in this server's files. */
  observe({ objects }: Declared): readonly ObservedCheck[] {
    const { catalog, clock } = this.#deps
    const nodes = [...objects.values()].flatMap(({ definition }) => (definition.kind === 'node' ? definition : []))
    return nodes.flatMap(node => observeNode(node, catalog, this.#running[0], clock.monotonic()))
  }

  /** Runs the declared checks again within the next seconds, if this server is the leader. */
  rerun(): void {
    this.#running[0]?.rerun()
  }

  /** @throws MusterError CHECK_NOT_RUNNING (503) */
  async reportTtl(node: string, id: string, status: CheckStatus, output: string): Promise<void> {
    if (await this.#running[0]?.heartbeat(node, id, status, output)) return
    throw new MusterError('CHECK_NOT_RUNNING', `no leader runs the check "${id}" of node "${node}" now`, {
      status: 503,
      hint: 'retry; if it keeps failing, run "muster doctor" on the servers',
    })
  }

  problems(caller: Caller): readonly Problem[] {
    const abandoned = abandonedNodes(this.#deps.catalog).slice(0, maxAbandoned)
    return [...this.#leaderProblems(), ...abandoned.map(node => abandonedProblem(node, caller))]
  }

  /** Reports declared checks that the leader does not run, if this server declares any or is the leader. */
  #leaderProblems(): readonly Problem[] {
    const { catalog, definitions, otherLeader } = this.#deps
    if (definitions().size === 0 && !this.isLeader) return []
    const leader = otherLeader()
    // A leader without a digest has never declared a node, so it neither runs the checks nor marks them as not checked.
    const runsNone = leader !== undefined && catalog.digests.get('nodes', leader.id) === undefined
    const unchecked = declaredNodes(catalog)
      .flatMap(name => catalog.checks.ofNode(name))
      .filter(({ output }) => runsNone || isNotChecked(output))
    if (unchecked.length === 0) return []
    const name = leader?.name ?? this.#settings.nodeName
    return [
      {
        code: 'declared-unchecked',
        subject: 'nodes',
        cause: `the leader ${name} does not run ${count(unchecked.length, 'declared check')}, whose status is frozen`,
        remedy: 'give all servers the same files',
      },
    ]
  }
}

/** The checks keep their status, because the files may be missing by mistake while the node is healthy. */
function abandonedProblem(node: string, { authorizer }: Caller): Problem {
  const name = authorizer.allows('node', 'read', node) ? `the node ${JSON.stringify(node)}` : 'a node'
  return {
    code: 'declared-unchecked',
    subject: 'nodes',
    cause: `${name} is no longer declared, so its checks do not run and their status is frozen`,
    remedy: 'restore its config file, or delete the node with PUT /v1/catalog/deregister',
  }
}
