import type { Socket } from 'node:net'
import { MusterError } from '../../lib/errors.js'
import type { Networks } from '../../lib/net/networks.js'
import { peerAddress } from '../../lib/net/listen.js'

/** Enforces the address allowlist and the per-address connection limit. Rejected connections are reset. */
export class ConnectionLimit {
  readonly #allowed: Networks | undefined
  readonly #perClient: () => number
  readonly #onExceeded: (reason: MusterError, caller: string) => void
  readonly #counts = new Map<string, number>()

  /**
   * @param allowed undefined allows all addresses
   * @param perClient called for each connection; 0 or less means unlimited
   */
  constructor(
    allowed: Networks | undefined,
    perClient: () => number,
    onExceeded: (reason: MusterError, caller: string) => void,
  ) {
    this.#onExceeded = onExceeded
    this.#allowed = allowed
    this.#perClient = perClient
  }

  readonly admit = (socket: Socket): void => {
    const address = peerAddress(socket) ?? ''
    const count = this.#counts.get(address) ?? 0
    const max = this.#perClient()
    const isOverLimit = max > 0 && count >= max
    if (isOverLimit) this.#onExceeded(tooManyConnections(max), address)
    if (isOverLimit || this.#allowed?.has(address) === false) {
      socket.on('error', () => {
        socket.destroy()
      })
      socket.resetAndDestroy()
      return
    }
    this.#counts.set(address, count + 1)
    socket.once('close', () => {
      const remaining = (this.#counts.get(address) ?? 1) - 1
      if (remaining > 0) this.#counts.set(address, remaining)
      else this.#counts.delete(address)
    })
  }
}

const tooManyConnections = (max: number): MusterError =>
  new MusterError('CLUSTER_CONNECTION_LIMIT', `its address already has ${max} connections`, {
    hint: 'raise limits.rpc_max_conns_per_client to three times the number of agents behind that address',
  })
