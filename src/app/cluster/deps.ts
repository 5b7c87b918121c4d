import type { Machine } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { Logger } from '../../lib/telemetry/index.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import type { AgentTokens } from '../acl/agent-tokens.js'
import type { Closers } from '../startup/closers.js'
import type { ProblemList } from '../problems/problem-list.js'
import type { AgentRpc } from './agent-rpc.js'
import type { RateLimitedViews } from './rate-limited-views.js'

/** What the components of this folder need from the daemon. */
export interface ClusterDeps {
  readonly settings: Settings
  readonly nodeId: string
  readonly machine: Machine
  readonly rpc: AgentRpc
  readonly tokens: AgentTokens
  readonly views: RateLimitedViews
  /** Masks the secrets that were substituted for references in the config files. */
  readonly secrets: SecretMask
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly log: Logger
  readonly problems: ProblemList
  readonly closers: Closers
}
