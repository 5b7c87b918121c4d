import type { Clock } from '../../../lib/async/clock.js'
import type { Logger, Metrics } from '../../../lib/telemetry/index.js'
import type { EncryptionKey } from '../../../lib/tls/index.js'
import type { EtcdStatus } from '../../index.js'
import type { EtcdSpace } from './data/headroom.js'

/** The agent's encryption keyring. Each key yields a CA for the TLS certificates of etcd's peer connections. */
export interface PeerKeys {
  /** The primary key first; the others are also trusted. */
  readonly keys: readonly EncryptionKey[]
  /** Whether peer traffic must be encrypted. */
  readonly verifyOutgoing: boolean
}

/** A member's identity. The names are informational, for certificates and logs. */
export interface MemberIdentity {
  readonly keyring: PeerKeys
  readonly node: string
  readonly datacenter: string
}

/** Settings for the etcd process that a server runs. */
export interface EtcdProcessOptions {
  /** The etcd executable; a bare name is looked up on PATH. */
  readonly program: string
  /** Absolute path of a dedicated directory for the data, log and client socket. Created with mode 0700 if missing. */
  readonly directory: string
  /** The member name, which is the node ID. */
  readonly name: string
  /** The peer listen address; may be a wildcard. */
  readonly bindAddress: string
  /** The address advertised to peers; never a wildcard. */
  readonly advertiseAddress: string
  readonly port: number
  readonly space: EtcdSpace
  /** Called with each periodic sample of etcd's status. */
  readonly onStatus?: (status: EtcdStatus) => void
  /** Consul's `performance.raft_multiplier`, 1 to 10, which scales the Raft timeouts. */
  readonly raftMultiplier: number
  /** If absent, peer traffic is plaintext. */
  readonly identity?: MemberIdentity
  readonly log: Logger
  readonly clock: Clock
  readonly metrics: Metrics
}
