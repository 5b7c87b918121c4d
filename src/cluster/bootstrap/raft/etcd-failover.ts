import type { Clock } from '../../../lib/async/clock.js'
import { closingController } from '../../../lib/async/closing-controller.js'
import { pause } from '../../../lib/async/pause.js'
import type { EtcdProcess } from '../../../store/etcd/supervisor/index.js'
import type { Failover, RpcClient } from '../../rpc/index.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import { lanAddress } from '../../addresses.js'
import { methods } from '../../server-messages.js'
import { fixedTimings } from '../../timings.js'
import type { Formation } from '../etcd-formation.js'

/** `check` starts a new probe once the last result is this many ms old. At twice this age, it waits for that probe. */
const refreshMs = 20

export interface EtcdFailoverOptions {
  /** This server's node ID. */
  readonly self: string
  /** This server's cluster membership state, and the servers that it knows. */
  readonly formation: Pick<Formation, 'state' | 'servers' | 'isDamaged'>
  readonly etcdProcess: Pick<EtcdProcess, 'state' | 'admin'>
  readonly rpc: Pick<RpcClient, 'call'>
  readonly clock: Clock
  readonly log: Logger
}

type EtcdHealth = 'healthy' | 'leaderless' | 'down'

/**
 * Probes this server's etcd, and sends client agents to other servers while it is down or has no leader. The failover
 * is active only while another server has a working etcd. When the whole cluster has no leader, requests stay here:
 * stale reads are served, and other requests wait for an election.
 *
 * The catalog of a server that has left Raft never changes again, so its failover is active until it has rejoined.
 * The failover of a server whose copy of the data is damaged is always active.
 */
export class EtcdFailover implements Failover {
  readonly #options: EtcdFailoverOptions
  readonly #closed = closingController()
  readonly #listeners: (() => void)[] = []
  #isActive: boolean
  #wasMember = false
  #health: EtcdHealth = 'healthy'
  #probedAt = -Infinity
  #probing: Promise<boolean> | undefined

  constructor(options: EtcdFailoverOptions) {
    this.#options = options
    this.#isActive = options.formation.isDamaged(options.self)
    void this.#run()
  }

  /** Whether client agents are sent to other servers, according to the last probe. */
  get isActive(): boolean {
    return this.#isActive
  }

  /**
   * Returns true if a write must go to another server. A write that has reached a frozen etcd cannot be retried, so
   * unless the last probe is recent, this probes again and returns a promise of the result.
   */
  check(): boolean | Promise<boolean> {
    const { clock, etcdProcess } = this.#options
    const age = etcdProcess.state === 'running' ? clock.monotonic() - this.#probedAt : Infinity
    if (this.#isActive || age < refreshMs) return this.#isActive
    const probe = this.#probe()
    return age < 2 * refreshMs && this.#health === 'healthy' ? false : probe
  }

  /** Adds a listener that is called each time a failover starts. */
  onActive(listener: () => void): void {
    this.#listeners.push(listener)
  }

  close(): void {
    this.#closed.abort()
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed
    while (!signal.aborted) {
      await this.#probe()
      await pause(this.#options.clock, fixedTimings.etcdProbeMs, signal)
    }
  }

  #probe(): Promise<boolean> {
    return (this.#probing ??= this.#shouldDivert().then(isActive => {
      this.#probing = undefined
      this.#probedAt = this.#options.clock.monotonic()
      if (isActive !== this.#isActive) this.#setActive(isActive)
      return isActive
    }))
  }

  async #shouldDivert(): Promise<boolean> {
    const { self, formation, etcdProcess, clock } = this.#options
    if (formation.isDamaged(self)) return true
    const { state } = formation
    if (state.phase !== 'member') return this.#wasMember
    this.#wasMember = true
    const local: { health: EtcdHealth } = { health: 'down' }
    const probed = etcdProcess.admin.status().then(
      ({ leader }) => {
        local.health = leader === '' ? 'leaderless' : 'healthy'
      },
      () => undefined,
    )
    await waitAtMost(clock, fixedTimings.etcdTimeoutMs, probed)
    const hasAlternative = local.health !== 'healthy' && (await this.#hasAlternative(state.cluster, local.health))
    // On a busy machine the status may have arrived late, while the other servers were queried.
    this.#health = local.health
    return hasAlternative && local.health !== 'healthy'
  }

  /**
   * Whether another server can take the requests. A server without a leader redirects only to the leader itself, so
   * that servers never redirect to each other during an election.
   */
  #hasAlternative(cluster: string, local: EtcdHealth): Promise<boolean> {
    const { self, formation, rpc } = this.#options
    const options = { timeout: fixedTimings.etcdTimeoutMs, signal: this.#closed.signal }
    const others = formation.servers().filter(({ id }) => id !== self && !formation.isDamaged(id))
    return Promise.any(
      others.map(async server => {
        const other = await methods.status.call(rpc, lanAddress(server), {}, options)
        const isUsable = local === 'down' || other.leader === other.member
        if (!isUsable || other.learner || other.cluster !== cluster) throw new Error('not usable')
        return true
      }),
    ).catch(() => false)
  }

  #setActive(isActive: boolean): void {
    const { log } = this.#options
    this.#isActive = isActive
    if (!isActive) log.info('no longer sending client agents to other servers')
    else {
      log.info('sending client agents to other servers', { etcd: this.#health })
      for (const listener of this.#listeners) listener()
    }
  }
}
