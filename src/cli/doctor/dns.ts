import { lookup, Resolver } from 'node:dns/promises'
import { errorCode } from '../../lib/errors.js'
import { hostPort, parseHostPort, type HostPort } from '../../lib/net/host-port.js'
import { isLoopback, isWildcard } from '../../lib/net/listen.js'
import { platform } from '../../lib/platform/index.js'
import type { NodeJson } from '../../model/api/catalog.js'
import { tryReadSelf } from '../api/agent-self.js'
import type { ApiClient } from '../api/client.js'
import { isLocalAgent } from '../api/is-local-agent.js'
import { readResolvedConfig, serversForDomain } from './resolved.js'
import type { DoctorResult, DoctorContext } from './types.js'

/** Timeout for one DNS query, in milliseconds. */
const timeout = 3000

/** Checks that the agent answers DNS queries and that the system resolver forwards to it. */
export async function examineDns(context: DoctorContext): Promise<readonly DoctorResult[]> {
  const listener = context.isReachable ? await dnsListener(context) : undefined
  if (listener === undefined) return []
  const { host, port, domain } = listener
  const name = `consul.service.${domain}`
  const at = hostPort(host, port)
  const direct = await resolveAt(at, name)
  if (direct !== 'answered')
    return [
      {
        topic: 'names',
        state: 'bad',
        message: `the agent does not answer for ${name} at ${at}: ${direct}`,
        remedy: `ask it yourself: ${platform.advice.queryDns(host, port, name)}; the agent's log says what is wrong`,
      },
    ]
  const shared = await examineResolved(domain)
  if (shared !== undefined) return [shared]
  // Only the system resolver follows /etc/resolver on macOS and the NRPT on Windows.
  const forwarded = await tryResolve(
    platform.locations.nameServers === undefined ? lookup(name) : new Resolver({ timeout, tries: 1 }).resolve4(name),
  )
  if (forwarded !== 'answered')
    return [
      {
        topic: 'names',
        state: 'warning',
        message: `programs on this machine cannot resolve ${name}: ${forwarded}`,
        remedy: `${platform.advice.forwardDns(domain, at)}; see docs/finding-services.md`,
      },
    ]
  return [
    (await examineHostNames(context.client, at, domain)) ?? {
      topic: 'names',
      state: 'good',
      message: `programs on this machine can resolve names in .${domain}`,
    },
  ]
}

/**
 * systemd-resolved treats its global name servers as equivalent, and uses one until it fails. So lookups may work
 * now, and stop for good when the agent restarts.
 */
async function examineResolved(domain: string): Promise<DoctorResult | undefined> {
  const servers = serversForDomain(await readResolvedConfig(), domain)
  const results = await Promise.all(servers.map(server => resolveAt(server, `consul.service.${domain}`)))
  const others = servers.filter((_, i) => results[i] !== 'answered')
  if (others.length === 0 || others.length === servers.length) return undefined
  return {
    topic: 'names',
    state: 'warning',
    message: `systemd-resolved may send names in .${domain} to ${others.join(', ')}, because DNS= in resolved.conf lists more than the agent`,
    remedy: 'remove the agent from DNS=, and install muster-resolved.service instead; see docs/finding-services.md',
  }
}

/** Tries the first node whose address is a host name. DNS answers with a CNAME, which dnsmasq does not follow. */
async function examineHostNames(client: ApiClient, agent: string, domain: string): Promise<DoctorResult | undefined> {
  // Neither an IPv4 nor an IPv6 address, nor a name that the agent resolves itself.
  const filter = `Address matches "^[^:]*[a-zA-Z][^:]*$" and Address not matches "[.]${domain}[.]?$"`
  const [node] = await client
    .get<readonly NodeJson[]>('/v1/catalog/nodes', { filter }, AbortSignal.timeout(timeout))
    .catch(() => [])
  if (node === undefined) return undefined
  const name = `${node.Node}.node.${domain}`
  const succeeds = (query: Promise<unknown>): Promise<boolean> => query.then(Boolean, () => false)
  const [isAlias, isHostKnown, isResolved] = await Promise.all(
    [resolverOf(agent).resolveCname(name), lookup(node.Address), lookup(name)].map(succeeds),
  )
  if (isAlias !== true || isHostKnown !== true || isResolved === true) return undefined
  return {
    topic: 'names',
    state: 'warning',
    message: `programs on this machine cannot resolve ${name}: the name server does not follow its CNAME to ${node.Address}`,
    remedy: `set the agent's "recursors" to a name server that knows ${node.Address}; see docs/finding-services.md`,
  }
}

function resolverOf(server: string): Resolver {
  const resolver = new Resolver({ timeout, tries: 1 })
  resolver.setServers([server])
  return resolver
}

/** Like {@link tryResolve}, which includes the error for an invalid address of the server. */
const resolveAt = (server: string, name: string): Promise<string> =>
  tryResolve(Promise.resolve().then(() => resolverOf(server).resolve4(name)))

/** Where this machine reaches the agent's DNS; undefined if that is off, or on the loopback of another machine. */
async function dnsListener({ client, settings }: DoctorContext): Promise<(HostPort & { domain: string }) | undefined> {
  const { DNSAddrs: reported, DNSDomain: domain = settings.domain } = (await tryReadSelf(client)).DebugConfig ?? {}
  // Without agent:read, use the address in the config files, or the agent's HTTP host if they have only 127.0.0.1.
  const configured = settings.addresses.dns.find(one => one !== '127.0.0.1') ?? client.host
  const [first = ''] = reported ?? [hostPort(configured, settings.ports.dns)]
  const listener = parseHostPort(first.replace(/^\w+:\/\//, ''), 0)
  if (listener === undefined) return undefined
  if (isLoopback(listener.host) && !(await isLocalAgent(client))) return undefined
  const { address } = await lookup(client.host)
  const isAtClient = isWildcard(listener.host) || listener.host === client.host
  // Of 127.0.0.0/8, a wildcard serves UDP only on the assigned address.
  const isAtLoopback = client.host === 'localhost' || (isWildcard(listener.host) && address.startsWith('127.'))
  const host = isAtClient ? (isAtLoopback ? '127.0.0.1' : address) : listener.host
  return { host, port: listener.port, domain: domain.replace(/\.$/, '') }
}

/** Returns `answered` or the error code. */
async function tryResolve(query: Promise<unknown>): Promise<string> {
  try {
    await query
    return 'answered'
  } catch (error) {
    const code = errorCode(error) ?? 'no answer'
    // The name exists but has no IPv4 address.
    return code === 'ENODATA' ? 'answered' : code
  }
}
