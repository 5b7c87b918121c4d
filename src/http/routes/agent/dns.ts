import type { AgentDnsJson } from '../../../model/api/dns.js'
import { isAclError } from '../../../model/acl/access.js'
import { agentRead } from '../../access/agent-requirements.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import type { ApiRequest, Route } from '../../route.js'
import { destinationsHandler } from './destinations.js'
import { dnsVerdict } from './dns-verdict.js'

/** `/v1/agent/dns`: this agent's DNS settings and token, and whether a name resolves. */
export const agentDnsRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/dns',
    accepts: 'local',
    GET: {
      summary: 'Show what DNS may answer',
      details:
        'With ACLs, `Token` describes the DNS token: whether it is `Valid`, its `AccessorID`, and which of the given names it may not read, as `DeniedServices` and `DeniedNodes`.',
      parameters: {
        services: 'A service name to check the DNS token against. Repeatable.',
        nodes: 'A node name to check the DNS token against. Repeatable.',
      },
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => describeDns(deps, request),
    },
  },
  {
    path: '/v1/agent/dns/verdict',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Check whether a name is in DNS',
      details:
        "Runs A, AAAA and SRV queries, or a PTR query, in the agent's DNS server. `InDNS` is true if one gets records, and null if that is unknown. `Cause` is empty if the catalog decides, or else `permission` (of the caller), `disabled`, `token` (the DNS token is invalid), `no-data` or `recursors`. `Instances` are those that the name selects, each with the query `Types` that return it. `Endpoint` has the `Address` from the A or else the AAAA answer, with the `Port` and `Weight` of the SRV record; it is null for an instance that is in neither address answer. `LastResort` marks one that only `dns_config.serve_critical` admits, and `ServeCritical` is the value of that setting while it changes an answer. `Nearer` (`node`, `zone` or `region`) marks one that `dns_config.prefer` leaves out of address answers, and tells where the preferred ones are. `Weighted` is true if `dns_config.weighted` draws one of the `Endpoint`s for each address answer, and `ZeroWeight` marks an instance that it never draws. `AgeSeconds` is the time since a server confirmed the data, or -1 if none has. `Warnings`, each with a `Cause` and a `Remedy`, name the host names that this agent cannot resolve.",
      parameters: { name: 'A DNS name, with or without the domain, or `[TAG.]SERVICE`. Required.' },
      requires: { checkedByHandler: 'the verdict is unknown unless the token may read what the name stands for' },
      filtersBy: ['node', 'service'],
      handler: request => dnsVerdict(deps, request),
    },
  },
  {
    path: '/v1/agent/dns/destinations/*',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'List the instances that a program should use',
      details:
        "The path ends with the name of a service, or with the DNS name of a service or a prepared query. The agent selects the instances as for a DNS answer, but with the caller's token. Those with the lowest `Rank` are in that answer, and share the traffic by `Weight`. The others are for failover, in the order of their ranks. The read may be stale. A prepared query does not block, and its response has no index.",
      parameters: { index: waiting.index ?? '', wait: waiting.wait ?? '' },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: destinationsHandler(deps),
    },
  },
]

async function describeDns({ settings, callers, lookupDns }: RouteDeps, { query }: ApiRequest): Promise<ApiResponse> {
  const { nodeName, domain, dns } = settings()
  const summary: AgentDnsJson = {
    Node: nodeName,
    Enabled: lookupDns !== undefined,
    Domain: domain,
    OnlyPassing: dns.onlyPassing,
  }
  if (!callers.enforced) return json(summary)
  try {
    const { token, authorizer } = await callers.ofStoredToken(callers.dnsToken)
    const denied = (resource: 'service' | 'node', names: readonly string[]) =>
      names.filter(name => !authorizer.allows(resource, 'read', name))
    const AccessorID = token?.accessor ?? ''
    return json({
      ...summary,
      Token: {
        Valid: true,
        AccessorID,
        DeniedServices: denied('service', query.all('services')),
        DeniedNodes: denied('node', query.all('nodes')),
      },
    } satisfies AgentDnsJson)
  } catch (error) {
    if (!isAclError(error)) throw error
    return json({ ...summary, Token: { Valid: false, AccessorID: '', DeniedServices: [], DeniedNodes: [] } })
  }
}
