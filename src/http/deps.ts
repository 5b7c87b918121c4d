import type { AgentApi } from '../agent/index.js'
import type { CatalogReads, CatalogWrites, RemoteDatacenters, TokenRights } from '../catalog/index.js'
import type {
  EventLog,
  GatheredRefusals,
  KeyringOperator,
  Membership,
  ServerCoordinates,
  StandingSource,
} from '../cluster/index.js'
import type { Clock } from '../common/clock.js'
import type { Settings } from '../config/index.js'
import type { Logins } from '../login/index.js'
import type { ApiAnswer, OwnRequest } from '../rpc/index.js'
import type { Logger, LogHub, Metrics } from '../telemetry/index.js'
import type { Page } from './page.js'
import type { Callers } from './access/caller.js'
import type { Revocations } from './access/revocations.js'
import type { PermissionWatch } from '../catalog/index.js'
import type { Forwarding } from './rules/forwarding.js'
import type { FilterWork } from './reads/item-filter.js'
import type { Reads } from './reads/reads.js'
import type { UnreadAnswers } from './answer/unread-answers.js'
import type { Fragments } from './views/fragments.js'

/** What the endpoints of access control work with. */
export interface AclParts {
  readonly rights: TokenRights
  readonly logins: Logins
  /** What the agents of the datacenter refused lately, to the token of an accessor or to all. */
  readonly refused: (accessor: string | undefined) => Promise<GatheredRefusals>
  /** What holds where no rule says anything, and while no server can be asked: for those who want to know. */
  readonly defaultPolicy: string
  readonly downPolicy: string
}

/** What DNS answers to one question. */
export interface DnsAnswer {
  /** `NOERROR`, `NXDOMAIN` and so on. */
  readonly code: string
  /** The records of its answer section, as zone files write them; `ttl` in seconds. */
  readonly records: readonly {
    readonly name: string
    readonly type: string
    readonly ttl: number
    readonly data: string
  }[]
}

/** Asks this agent's DNS, without a packet on the network. `type`: one of `A`, `AAAA`, `SRV`, `TXT` and `ANY`. */
export type LookUp = (name: string, type: string) => Promise<DnsAnswer>

/** What endpoints are given that read the catalog and nothing else, which may be a view of one. */
export interface ReadDeps extends Pick<Deps, 'settings' | 'reads' | 'filterWork' | 'fragments' | 'remoteFragments'> {
  readonly catalog: CatalogReads
}

/** What route files are given. `settings` is asked on each use: a reload may have changed them. */
export interface Deps {
  readonly settings: () => Settings
  readonly agent: AgentApi
  readonly catalog: CatalogReads & CatalogWrites
  readonly membership: Membership
  /** Undefined where access control is off. */
  readonly acl: AclParts | undefined
  /** Whose requests are. */
  readonly callers: Callers
  readonly permissions: PermissionWatch
  readonly revocations: Revocations
  /** Where agents are in the space of round trips; not given: nothing is measured. */
  readonly places: ServerCoordinates | undefined
  /** Where prepared queries look that find nothing here; not given: there is no other datacenter. */
  readonly others: RemoteDatacenters | undefined
  /** The keys of all agents; undefined: calls between agents are in the clear. */
  readonly keyrings: KeyringOperator | undefined
  /** User events that this agent accepted. */
  readonly events: EventLog
  readonly logs: LogHub
  readonly log: Logger
  readonly metrics: Metrics
  readonly clock: Clock
  /** In [0, 1). */
  readonly random: () => number
  readonly reads: Reads
  readonly filterWork: FilterWork
  readonly fragments: Fragments
  /** The same as agents of other datacenters see it that prefer WAN addresses. */
  readonly remoteFragments: Fragments
  /** Milliseconds since this server last heard of a leader; 0 while it knows one. */
  readonly lastContact: () => number
  /** Whether what is written would be answered, and whether the members are vouched for. */
  readonly standing: StandingSource
  readonly forwarding: Forwarding
  /** Large answers that clients have not read yet. */
  readonly unread: UnreadAnswers
  /** The answer to a request by the same rules and endpoints as any other; rejects when `signal` is aborted. */
  readonly ask: (request: OwnRequest, signal: AbortSignal) => Promise<ApiAnswer>
  /** What DNS answers to a question of this moment; undefined: DNS is off. */
  readonly lookUp: LookUp | undefined
  /** The web page; undefined: it is off. */
  readonly page: Page | undefined
  /** Aborted when the server closes: whatever waits ends. */
  readonly closing: AbortSignal
}
