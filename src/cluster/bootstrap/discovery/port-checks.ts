import { pause } from '../../../lib/async/pause.js'
import { errorMessage } from '../../../lib/errors.js'
import { lanAddress, raftAddress } from '../../addresses.js'
import { joinFailureOf, type JoinFailure } from '../../join-failure.js'
import { asMessageText, isUnreachable } from '../../rpc/index.js'
import { methods, type PortCheck, type PortCheckResult } from '../../server-messages.js'
import type { ServerInfo } from '../../types.js'
import type { MemberContext } from '../member-context.js'

/**
 * `round`: between checks. `call`: the timeout of a request, which covers the checks that the other server makes.
 * `stuck`: how long another server counts as stuck after it last reported that.
 */
const timingMs = { round: 2000, call: 4000, stuck: 10_000 }

/**
 * Finds out why a server has no working cluster, by checking the cluster port and the Raft port between it and each
 * known server. It checks both directions, because only the other side notices a port that is closed for incoming
 * connections. While every server works, it sends nothing.
 */
export class PortChecks {
  readonly #context: MemberContext
  /** When each known server last reported that it is stuck, in monotonic milliseconds. */
  readonly #stuckAt = new Map<string, number>()
  #failures: readonly JoinFailure[] = []

  constructor(context: MemberContext) {
    this.#context = context
  }

  /** What the last round found. On a server that works, these concern the servers that are stuck. */
  get failures(): readonly JoinFailure[] {
    return this.#failures
  }

  /** Checks until the server stops. One round without a cluster is normal, as in a start or an election. */
  async run(isStuckNow: () => boolean): Promise<void> {
    const { knownServers, clock, signal } = this.#context
    let stuckRounds = 0
    while (!signal.aborted) {
      stuckRounds = isStuckNow() ? stuckRounds + 1 : 0
      const isStuck = stuckRounds > 1
      for (const [id, at] of this.#stuckAt) if (clock.monotonic() - at > timingMs.stuck) this.#stuckAt.delete(id)
      const servers = knownServers.others().filter(({ id }) => isStuck || this.#stuckAt.has(id))
      this.#failures = (await Promise.all(servers.map(server => this.#check(server, isStuck)))).flat()
      await pause(clock, timingMs.round, signal)
    }
  }

  /** Handles `methods.checkPorts`. It connects only to the addresses that it already knows for the caller. */
  async handle(request: PortCheck): Promise<PortCheckResult> {
    const { knownServers, etcdProcess, clock, signal } = this.#context
    const caller = knownServers.get(request.id ?? '')
    if (caller === undefined) return { isListening: isListening(this.#context) }
    if (request.isStuck === true) this.#stuckAt.set(caller.id, clock.monotonic())
    const [clusterPort, raftPort] = await Promise.all([
      knownServers.hello(lanAddress(caller), signal).then(
        () => undefined,
        (error: unknown) => asMessageText(errorMessage(error)),
      ),
      request.isListening === true ? etcdProcess.connectError(raftAddress(caller)) : undefined,
    ])
    return { isListening: isListening(this.#context), clusterPort, raftPort }
  }

  async #check(server: ServerInfo, isStuck: boolean): Promise<readonly JoinFailure[]> {
    const { self } = this.#context
    try {
      const request = { id: self.id, isListening: isListening(this.#context), isStuck }
      const { clusterPort, raftPort, ...other } = await requestCheck(this.#context, server, request)
      const outgoing = other.isListening ? await this.#context.etcdProcess.connectError(raftAddress(server)) : undefined
      return [
        ...(clusterPort === undefined ? [] : [clusterPortFailure(server, self, clusterPort)]),
        ...(raftPort === undefined ? [] : [raftPortFailure(server, self, raftPort)]),
        ...(outgoing === undefined ? [] : [raftPortFailure(self, server, outgoing)]),
      ]
    } catch (error) {
      // A server that starts or stops rejects this RPC.
      return isUnreachable(error) ? [joinFailureOf(error, `server ${server.name}`)] : []
    }
  }
}

/** Returns why this server cannot connect to the running etcd of another one, if it finds that it cannot. */
export async function checkRaftPort(context: MemberContext, server: ServerInfo): Promise<JoinFailure | undefined> {
  const response = await requestCheck(context, server, {}).catch(() => undefined)
  const error = response?.isListening === true ? await context.etcdProcess.connectError(raftAddress(server)) : undefined
  return error === undefined ? undefined : raftPortFailure(context.self, server, error)
}

const requestCheck = ({ rpc, signal }: MemberContext, server: ServerInfo, request: PortCheck) =>
  methods.checkPorts.call(rpc, lanAddress(server), request, { timeout: timingMs.call, signal })

const isListening = ({ etcdProcess: { state } }: MemberContext): boolean => state === 'starting' || state === 'running'

const clusterPortFailure = (from: ServerInfo, to: ServerInfo, error: string): JoinFailure => ({
  reason: `server ${from.name} cannot use the cluster port of server ${to.name}: ${error}`,
  hint: `open TCP port ${to.ports.lan} (ports.serf_lan) between the servers, and check their advertise_addr`,
})

const raftPortFailure = (from: ServerInfo, to: ServerInfo, error: string): JoinFailure => ({
  reason: `server ${from.name} cannot reach the Raft port of server ${to.name} at ${raftAddress(to)}: ${error}`,
  hint: `open TCP port ${to.ports.raft} (ports.server) between the servers`,
})
