// The responses of `/v1/agent/dns` and `/v1/internal/ui/dns`.

export interface EndpointJson {
  readonly Address: string
  readonly Port: number
  readonly Weight: number
}

/** An instance that a name selects. */
export interface SelectedInstanceJson {
  readonly Node: string
  readonly ID: string
  readonly Service: string
  readonly Address: string
  readonly Port: number
  /** The query types that get a record for it. */
  readonly Types: readonly string[]
  /** Null if it is in no A or AAAA answer. */
  readonly Endpoint: EndpointJson | null
  /** Set if it is unhealthy, and selected because of `dns_config.serve_critical`. */
  readonly LastResort?: true
  /** Set if `dns_config.prefer` leaves it out of address answers: `node`, `zone` or `region`. */
  readonly Nearer?: string
  /** Set if `dns_config.weighted` leaves it out of address answers. */
  readonly ZeroWeight?: true
}

/** `/v1/agent/dns/verdict`: what the agent's DNS server answers for a name, as far as the token may know. */
export interface DnsVerdictJson {
  readonly Name: string
  readonly Domain: string
  /** `service`, `query`, `node`, `reverse`, `address`, `outside`, `unknown` or `invalid`. */
  readonly Kind: string
  readonly Subject: string
  readonly Tag: string
  readonly Port: string
  /** '' for the agent's own. */
  readonly Datacenter: string
  readonly InDNS: boolean | null
  /** Why the catalog does not decide. `query-token` never comes from an agent: `muster explain` finds it out. */
  readonly Cause: '' | 'permission' | 'disabled' | 'token' | 'no-data' | 'recursors' | 'query-token'
  /** -1 if no server has confirmed the data since the agent started. */
  readonly AgeSeconds: number
  readonly Instances: readonly SelectedInstanceJson[]
  /** The value of `dns_config.serve_critical`, while it changes an answer. */
  readonly ServeCritical?: true | string
  /** Set if `dns_config.weighted` draws one instance for each address answer. */
  readonly Weighted?: true
  readonly Warnings?: readonly { readonly Cause: string; readonly Remedy: string }[]
}

/** `/v1/agent/dns` */
export interface AgentDnsJson {
  readonly Node: string
  readonly Enabled: boolean
  readonly Domain: string
  readonly OnlyPassing: boolean
  readonly Token?: {
    readonly Valid: boolean
    readonly AccessorID: string
    readonly DeniedServices: readonly string[]
    readonly DeniedNodes: readonly string[]
  }
}

/** `/v1/internal/ui/dns` */
export interface DnsLookupJson {
  /** `NOERROR`, `NXDOMAIN` and so on. */
  readonly Code: string
  /** The answer section in zone file notation; `TTL` is in seconds. */
  readonly Records: readonly {
    readonly Name: string
    readonly Type: string
    readonly TTL: number
    readonly Data: string
  }[]
}
