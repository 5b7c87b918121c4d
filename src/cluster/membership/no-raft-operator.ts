import type { Catalog } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { effectiveConfiguration, type ConfigurationStore } from '../bootstrap/autopilot/index.js'
import { raftAddress } from '../addresses.js'
import { unknownPeer } from '../bootstrap/raft/unknown-peer.js'
import type {
  AutopilotConfiguration,
  ClusterOperator,
  MemberStatus,
  OperatorReadOptions,
  RaftConfiguration,
  RaftServer,
  ServerHealth,
  ServerInfo,
} from '../types.js'
import type { AutopilotHealth } from '../server-messages.js'

export interface NoRaftOperatorDeps {
  readonly catalog: Catalog
  readonly configuration: ConfigurationStore
  /** Returns all servers with their status, including this one. */
  readonly servers: () => readonly { readonly info: ServerInfo; readonly status: MemberStatus }[]
  /** Returns the leader's Raft address. */
  readonly leader: () => string
  /** When this server started, in wall-clock milliseconds. */
  readonly since: number
  /** Set on a single server. Resolves with whether its store cannot commit. */
  readonly isStoreFailing?: (() => Promise<boolean>) | undefined
}

/**
 * Implements the operator API where muster runs no Raft: on a single server, or on servers that use an external etcd
 * whose members muster does not manage.
 */
export class NoRaftOperator implements ClusterOperator {
  readonly #deps: NoRaftOperatorDeps

  constructor(deps: NoRaftOperatorDeps) {
    this.#deps = deps
  }

  /** Returns the servers as a Raft configuration in which all are voters. `stale` skips the consistent read. */
  async raft({ stale = false }: OperatorReadOptions = {}): Promise<RaftConfiguration> {
    if (!stale) await this.#deps.catalog.barrier()
    return { index: this.#deps.catalog.revision, servers: this.#servers() }
  }

  removePeer(by: { readonly id: string } | { readonly address: string }): Promise<void> {
    const known = this.#servers().some(server => ('id' in by ? server.id === by.id : server.address === by.address))
    const description = 'id' in by ? `id "${by.id}"` : `address "${by.address}"`
    return Promise.reject(
      known
        ? new MusterError('CLUSTER_NO_RAFT', `${description} cannot be removed: this server does not run Raft`, {
            status: 409,
            hint: 'let the server leave instead',
          })
        : unknownPeer(description),
    )
  }

  transferLeader(): Promise<void> {
    return Promise.reject(
      new MusterError('CLUSTER_NO_RAFT', 'there is no server to transfer leadership to', {
        status: 409,
        hint: 'this server does not run Raft; "muster operator raft list-peers" lists the servers',
      }),
    )
  }

  /** Returns the autopilot configuration. */
  autopilot(options?: OperatorReadOptions) {
    return effectiveConfiguration(this.#deps.configuration, options)
  }

  async setAutopilot(configuration: AutopilotConfiguration, cas?: number): Promise<boolean> {
    // Create the default configuration first, so that `cas` has something to compare with.
    await effectiveConfiguration(this.#deps.configuration)
    return this.#deps.configuration.write(configuration, cas)
  }

  async health({ stale = false }: OperatorReadOptions = {}): Promise<AutopilotHealth> {
    if (!stale) await this.#deps.catalog.barrier()
    const { catalog, since, leader } = this.#deps
    const isStoreFailing = (await this.#deps.isStoreFailing?.()) === true
    const servers = this.#deps.servers().map(({ info, status }): ServerHealth => ({
      id: info.id,
      name: info.name,
      address: raftAddress(info),
      status,
      version: info.build,
      leader: raftAddress(info) === leader(),
      voter: true,
      lastContact: 0,
      lastTerm: 1,
      lastIndex: catalog.revision,
      healthy: status === 'alive' && !isStoreFailing,
      stableSince: since,
    }))
    return {
      healthy: servers.every(({ healthy }) => healthy),
      failureTolerance: Math.max(0, servers.filter(({ healthy }) => healthy).length - 1),
      servers,
    }
  }

  #servers(): readonly RaftServer[] {
    const { servers, leader } = this.#deps
    return servers().map(({ info }) => ({
      id: info.id,
      node: info.name,
      address: raftAddress(info),
      leader: raftAddress(info) === leader(),
      voter: true,
    }))
  }
}
