import type { UserEvent } from '../../catalog/index.js'
import type { EventFeed, ReadinessSource } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import type { CertificateReloader } from '../../lib/tls/index.js'
import type { AccessDeps } from '../access/caller.js'
import type { AgentFacilities, RouteDeps } from '../deps.js'
import type { Forwarding } from '../middleware/forwarding.js'
import type { UnreadLimits } from '../response/unread-responses.js'

export interface HttpServerOptions extends AgentFacilities {
  readonly settings: Settings
  /** ACL enforcement; absent if ACLs are disabled. */
  readonly access?: AccessDeps | undefined
  /** Source of user events. Defaults to the catalog's. */
  readonly eventFeed?: EventFeed | undefined
  /** Receives the internal events (`_name`) that this agent accepted. They are never listed. */
  readonly internalEvents?: ((event: UserEvent) => void) | undefined

  /**
   * Whether local reads always reflect all acknowledged writes. True for an embedded store; false for etcd, where
   * `default` and `consistent` reads call `catalog.barrier()` first.
   */
  readonly alwaysCurrent: boolean
  /** Forwarding destinations; absent if there are no other agents. */
  readonly forward?: Forwarding
  /**
   * Milliseconds since the last contact with a leader. Called only while there is no known leader. Defaults to 0.
   */
  readonly lastContact?: () => number
  /** Reports whether writes would succeed and whether member statuses are current. Defaults to always true. */
  readonly readiness?: ReadinessSource
  /** HTTPS certificates, reloaded by the caller. By default they are read from the files named in `settings`. */
  readonly certificates?: CertificateReloader | undefined

  /** Returns the number of DNS queries so far. */
  readonly dnsQueries?: () => number

  /** Overrides what a request that stops the agent waits for before it responds. */
  readonly portsClosed?: RouteDeps['portsClosed']
  /** Overrides the number of files that the process may open. */
  readonly maxOpenFiles?: number | undefined
  /** Overrides the limit on forwarded blocking queries. */
  readonly maxWatches?: number | undefined
  /** Overrides the limit on the memory of responses that wait to be built. */
  readonly maxQueuedBytes?: number | undefined
  /** Overrides the default limits on large responses that clients have not read yet. */
  readonly unreadLimits?: UnreadLimits | undefined
}
