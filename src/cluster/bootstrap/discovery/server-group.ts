import { closingController } from '../../../lib/async/closing-controller.js'
import { pause } from '../../../lib/async/pause.js'
import { MusterError, errorMessage } from '../../../lib/errors.js'
import { writeOrRetry } from '../../../lib/fs/failed-writes.js'
import { DeduplicatingLog } from '../../../lib/telemetry/index.js'
import { lanAddress } from '../../addresses.js'
import { KnownLanServers, type HandshakeInfo } from './known-servers.js'
import { directoryFiles, type FormationFiles } from '../files.js'
import { FormationRecord } from '../formation-record.js'
import { describeTargets, joinAddresses, retryJoin, type JoinAddressOptions } from '../../join.js'
import { joinFailureOf, type JoinFailure } from '../../join-failure.js'
import { RecentFailures } from '../../recent-failures.js'
import { methods } from '../../server-messages.js'
import type { FormationOptions } from '../options.js'
import type { RpcRequirements, RpcHandler } from '../../rpc/index.js'
import { serversOnly, openToAgents } from '../../rpc-requirements.js'

const leaderPollMs = 1000
/** How long a failed join is remembered beyond the retry interval. It covers the timeouts of the next attempt. */
const failureGraceMs = 30_000

/**
 * This server's link to the other servers of its datacenter, apart from etcd: handles their handshakes and leave
 * notices, runs `start_join` and `retry_join`, and persists the known servers in `record` (`servers.json`).
 */
export class ServerGroup {
  readonly knownServers: KnownLanServers
  readonly files: FormationFiles
  readonly record: FormationRecord
  readonly #options: FormationOptions
  readonly #stopped = closingController()
  readonly #failures: RecentFailures
  #hasJoined = false

  /**
   * @param onChange called when the set of known servers or one of their addresses changes
   * @throws MusterError CLUSTER_RECORD
   */
  constructor(options: FormationOptions, handshakeInfo: () => HandshakeInfo, onChange: () => void) {
    this.#options = options
    const { self, client, agentRpc = client, clock, log } = options
    this.#failures = new RecentFailures(clock, options.retryJoin.interval + failureGraceMs)
    this.files = options.files ?? directoryFiles(options.dataDir)
    this.record = FormationRecord.open(this.files)
    const { left, known } = this.record.data
    this.knownServers = new KnownLanServers(
      {
        self,
        rpc: client,
        agentRpc,
        clock,
        log,
        handshakeInfo,
        previousCluster: () => this.record.data.previousCluster,
        onOtherCluster: options.onOtherCluster,
        onChange: () => {
          this.#persist()
          onChange()
        },
      },
      left === true && !options.rejoinAfterLeave ? [] : known,
    )
    if (left === true) this.record.set({ left: undefined, known: this.knownServers.others() })
    else this.#persistKnown()
    methods.hello.handle(options.server, openToAgents, (hello, { isClient, isServer }) => {
      // A server that has left still names the remaining servers to its client agents.
      if (hello.from?.server !== false) this.#assertRunning()
      const isTrusted = !this.signal.aborted && !isClient && (handshakeInfo().cluster === undefined || isServer())
      return this.knownServers.handleHello(hello, isTrusted)
    })
    methods.left.handle(this, serversOnly, ({ id }) => {
      this.knownServers.forget(id)
    })
  }

  /** Aborted when the server stops. */
  get signal(): AbortSignal {
    return this.#stopped.signal
  }

  /** Registers an RPC handler that rejects requests once the server is stopping. */
  handle(method: string, requirements: RpcRequirements, handler: RpcHandler): void {
    this.#options.server.handle(method, requirements, (body, caller) => {
      this.#assertRunning()
      return handler(body, caller)
    })
  }

  /** Handshakes with the agents at these addresses, and resolves with the number that responded. */
  join(addresses: readonly string[], onResult?: JoinAddressOptions['onResult']): Promise<number> {
    const { self, resolve } = this.#options
    return joinAddresses(addresses, {
      port: self.ports.lan,
      handshake: address => this.knownServers.joinThrough(address, this.signal),
      onResult,
      resolve,
    })
  }

  /** Why addresses of `retry_join` did not respond, apart from those of servers that have responded since. */
  failures(): readonly JoinFailure[] {
    const responding = this.knownServers.responding().map(({ info }) => lanAddress(info))
    return this.#failures.list().filter(({ target = '' }) => !responding.includes(target))
  }

  readonly #joinConfigured = (addresses: readonly string[]): Promise<number> =>
    this.join(addresses, (address, error, target) => {
      const failure = error === undefined ? undefined : { ...joinFailureOf(error, `failed to join ${address}`), target }
      this.#failures.set(address, failure)
    })

  /** Runs the configured joins: `startJoin` once and `retryJoin` in the background. Rejects if `startJoin` fails. */
  async joinAtStart(): Promise<void> {
    const { startJoin, retryJoin: retry, clock, log, onJoinExhausted } = this.#options
    if (retry.addresses.length > 0 || retry.autoJoin !== undefined) {
      const failures = new DeduplicatingLog(log, clock)
      retryJoin(retry, this.#joinConfigured, {
        clock,
        signal: this.signal,
        onFailure: (error, attempt) => {
          failures.log('warn', 'join failed; retrying', errorMessage(error), {
            error: errorMessage(error),
            attempt,
            interval: retry.interval / 1000,
          })
        },
      }).then(
        count => {
          this.#hasJoined = true
          if (count > 0)
            log.info('joined', { addresses: describeTargets(retry.addresses, retry.autoJoin), answered: count })
        },
        (error: unknown) => {
          if (error instanceof MusterError) onJoinExhausted(error)
        },
      )
    }
    if (startJoin.length > 0)
      log.info('joined', { addresses: startJoin.join(', '), answered: await this.join(startJoin) })
  }

  /**
   * Repeats the auto-join lookups of `retry_join` whenever `isLeaderless`, until the server stops. One successful
   * join is not enough: a lookup may have found only this server, or only some of the others, and servers get replaced.
   */
  async rejoinWhile(isLeaderless: () => boolean): Promise<void> {
    const { retryJoin: retry, clock } = this.#options
    while (retry.autoJoin !== undefined && !this.signal.aborted) {
      if (isLeaderless()) retry.autoJoin.rejoin(this.#joinConfigured)
      await pause(clock, leaderPollMs, this.signal)
    }
  }

  /**
   * Repeats a `retry_join` in which only some addresses responded, whenever `isSearching`, until the server stops. The
   * one that responded may be this server's own.
   */
  async retryFailedJoins(isSearching: () => boolean): Promise<void> {
    const { retryJoin: retry, clock } = this.#options
    while (retry.addresses.length > 0 && !this.signal.aborted) {
      await pause(clock, Math.max(retry.interval, leaderPollMs), this.signal)
      if (this.#hasJoined && isSearching() && this.failures().length > 0)
        await this.#joinConfigured(retry.addresses).catch(() => undefined)
    }
  }

  /** Notifies the other servers that this one has left permanently. */
  async announceLeave(): Promise<void> {
    const { client, self } = this.#options
    await Promise.allSettled(
      this.knownServers
        .others()
        .map(info => methods.left.call(client, lanAddress(info), { id: self.id }, { timeout: 2000 })),
    )
  }

  close(): void {
    this.#stopped.abort()
  }

  #assertRunning(): void {
    if (this.signal.aborted)
      throw new MusterError('CLUSTER_CLOSED', 'the server is stopping', { status: 503, hint: 'try another server' })
  }

  #persistKnown(): void {
    writeOrRetry(this.record.path, () => {
      this.record.set({ known: this.knownServers.others() })
    })
  }

  #persist(): void {
    try {
      this.#persistKnown()
    } catch (error) {
      this.#options.log.error('failed to persist the known servers', { error: errorMessage(error) })
    }
  }
}
