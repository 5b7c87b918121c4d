export interface EndpointRow {
  readonly Address: string
  readonly Port: number
  readonly Weight: number
}

/** An instance that a name selects. */
export interface SelectedInstance {
  readonly Node: string
  readonly ID: string
  readonly Service: string
  readonly Address: string
  readonly Port: number
  /** The query types that get a record for it. */
  readonly Types: readonly string[]
  /** Null if it is in no A or AAAA answer. */
  readonly Endpoint: EndpointRow | null
  /** Set if it is unhealthy, and selected because of `dns_config.serve_critical`. */
  readonly LastResort?: true
  /** Set if `dns_config.prefer` leaves it out of address answers: `node`, `zone` or `region`. */
  readonly Nearer?: string
  /** Set if `dns_config.weighted` leaves it out of address answers. */
  readonly ZeroWeight?: true
}

/** `/v1/agent/dns/verdict`: what the agent's DNS server answers for a name, as far as the token may know. */
export interface DnsVerdict {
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
  /** Why the catalog does not decide; `older-agent` and `query-token` never come from an agent. */
  readonly Cause: '' | 'permission' | 'disabled' | 'token' | 'no-data' | 'recursors' | 'older-agent' | 'query-token'
  /** -1 if no server has confirmed the data since the agent started. */
  readonly AgeSeconds: number
  readonly Instances: readonly SelectedInstance[]
  /** The value of `dns_config.serve_critical`, while it changes an answer. */
  readonly ServeCritical?: true | string
  /** Set if `dns_config.weighted` draws one instance for each address answer. */
  readonly Weighted?: true
  readonly Warnings?: readonly { readonly Cause: string; readonly Remedy: string }[]
}
