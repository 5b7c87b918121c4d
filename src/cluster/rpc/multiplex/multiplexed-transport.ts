import type { Socket } from 'node:net'
import { requestKinds, type RequestKind } from '../outgoing-request.js'
import type { TransportDeps, TransportRequest, WaitingRequests } from '../transport.js'
import { OutgoingConnection } from './outgoing-connection.js'

const roles = ['heartbeats', 'requests'] as const
type Role = (typeof roles)[number]

const roleOf = (kind: RequestKind): Role => (kind === 'short' ? 'heartbeats' : 'requests')

/** Two connections to an agent: one for heartbeats and the other quick RPCs, and one for all remaining requests. */
export class MultiplexedTransport {
  readonly #deps: TransportDeps
  readonly #current = new Map<Role, OutgoingConnection>()
  readonly #retired = new Set<OutgoingConnection>()
  /** Limits the attempts to replace a connection to one for each check. */
  #hasJustChecked = false

  constructor(deps: TransportDeps) {
    this.#deps = deps
  }

  /** A new connection proves that the peer runs, so it replaces a connection that is still silent. */
  add(socket: Socket, waiting: WaitingRequests): void {
    const role =
      roles.find(one => this.#current.get(one)?.isSilent ?? isNeeded(one, waiting))
      ?? roles.find(one => !this.#current.has(one))
    if (role === undefined) {
      socket.destroy()
      return
    }
    const replaced = this.#current.get(role)
    const connection = new OutgoingConnection(socket, this.#deps, () => {
      this.#retired.delete(connection)
      if (this.#current.get(role) === connection) this.#current.delete(role)
    })
    this.#current.set(role, connection)
    if (replaced === undefined) return
    this.#retire(replaced)
    replaced.vacate()
  }

  /** Returns false if the request must wait for a connection. */
  send(request: TransportRequest): boolean {
    return this.#current.get(roleOf(request.outgoing.kind))?.send(request) ?? false
  }

  /** A silent connection is probably broken if the peer responds on the other one. */
  missingConnections(waiting: WaitingRequests): number {
    const mayReplace = this.#hasJustChecked && this.#deps.health.isInContact
    this.#hasJustChecked = false
    return roles.filter(role => {
      const connection = this.#current.get(role)
      return connection === undefined ? isNeeded(role, waiting) : connection.isSilent && mayReplace
    }).length
  }

  /** Call it every second. Pings a silent peer, and closes connections that are broken. */
  check(): void {
    for (const connection of [...this.#current.values(), ...this.#retired]) connection.check()
    this.#hasJustChecked = true
  }

  /** Lets the requests in flight finish, and sends no others over the current connections. */
  retire(): void {
    for (const connection of this.#current.values()) this.#retire(connection)
    this.#current.clear()
  }

  /** Call it after `retire`. */
  moveBlockingQueries(): void {
    for (const connection of this.#retired) connection.moveBlockingQueries()
  }

  closeRetired(error: Error): void {
    for (const connection of this.#retired) connection.close(error)
  }

  #retire(connection: OutgoingConnection): void {
    this.#retired.add(connection)
    connection.retire()
  }
}

const isNeeded = (role: Role, waiting: WaitingRequests): boolean =>
  requestKinds.some(kind => roleOf(kind) === role && waiting[kind].size > 0)
