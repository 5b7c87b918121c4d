// Reads the endpoints of a name from the verdict of the agent's own DNS server, so that the two cannot disagree.
import { setTimeout as sleep } from 'node:timers/promises'
import { jsonOf } from '../../api-client/response.js'
import type { ApiQuery, AgentResponse } from '../../api-client/types.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { MusterError, errorCode } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import type { EndpointJson, DnsVerdictJson } from '../../model/api/dns.js'
import type { ApiClient } from '../api/client.js'
import { unsupportedCommand } from '../api/consul-agent.js'
import { whyHidden } from '../../api-client/hidden-results.js'
import { isTransient } from '../api/is-transient.js'
import { minNotedAgeSeconds, verdictCauses } from '../explain/explanation.js'
import { lastResortReason } from '../explain/selection.js'

const pollMs = 250
const requestTimeoutMs = 15_000

interface FoundEndpoints {
  /** Never empty. */
  readonly endpoints: readonly EndpointJson[]
  /** Why the endpoints may be incomplete, outdated or unhealthy. */
  readonly notes: readonly string[]
}

/** @throws MusterError the last failure after `waitMs`, or at once a failure that waiting cannot fix */
export async function waitForEndpoints(client: ApiClient, name: string, waitMs: number): Promise<FoundEndpoints> {
  const deadline = performance.now() + waitMs
  for (;;) {
    try {
      return await readEndpoints(client, name)
    } catch (error) {
      if (!isTemporary(error) || performance.now() >= deadline) throw error
    }
    await sleep(pollMs)
  }
}

const isTemporary = (error: unknown): boolean => errorCode(error) === 'CLI_NO_INSTANCE' || isTransient(error)

const get = (client: ApiClient, path: string, query: ApiQuery = {}): Promise<AgentResponse> =>
  withTimeout(
    undefined,
    requestTimeoutMs,
    signal => client.request('GET', path, query, undefined, signal),
    cause =>
      new MusterError(
        'CLI_UNREACHABLE',
        `the agent at ${client.endpoint} did not respond within ${requestTimeoutMs / 1000}s`,
        { cause, hint: 'run "muster doctor" on its machine' },
      ),
  )

async function readEndpoints(client: ApiClient, name: string): Promise<FoundEndpoints> {
  const response = await get(client, '/v1/agent/dns/verdict', { name })
  if (response.status === 404) throw await unsupportedCommand(client, 'lookup')
  const verdict = jsonOf<DnsVerdictJson>(response)
  if (verdict.Instances.some(instance => !('Endpoint' in instance))) throw await unsupportedCommand(client, 'lookup')
  const endpoints = verdict.Instances.flatMap(({ Endpoint }) => Endpoint ?? [])
  const hidden = whyHidden(response)
  if (endpoints.length === 0) throw absenceError(verdict, hidden, await whyNoDatacenter(client, verdict))
  return { endpoints, notes: notesOf(verdict, hidden) }
}

async function whyNoDatacenter(client: ApiClient, { Datacenter }: DnsVerdictJson): Promise<string | undefined> {
  if (Datacenter === '') return undefined
  const response = await get(client, '/v1/catalog/datacenters')
  if (response.status !== 200) return undefined
  const known = JSON.parse(response.body) as readonly string[]
  if (known.some(name => sameName(name, Datacenter))) return undefined
  return `the agent knows no datacenter "${Datacenter}", only ${known.join(', ')}`
}

function absenceError(
  { Name, Kind, Cause }: DnsVerdictJson,
  hidden: string | undefined,
  noDatacenter: string | undefined,
): MusterError {
  if (Kind !== 'service' && Kind !== 'query')
    return new MusterError('USAGE', `"${Name}" is not the DNS name of a service or a prepared query`, {
      hint: 'e.g. muster lookup web',
    })
  if (Cause === 'disabled')
    return new MusterError('CLI_DNS_OFF', `cannot look up ${Name}: ${verdictCauses.disabled}`, {
      hint: 'set ports.dns, or set -http-addr to the address of another agent',
    })
  const reason = noDatacenter ?? (Cause === '' ? hidden : verdictCauses[Cause])
  return new MusterError(
    'CLI_NO_INSTANCE',
    `found no instance of ${Name}${reason === undefined ? '' : `: ${reason}`}`,
    {
      hint:
        Cause === 'permission'
          ? "use a token with service:read on the service and node:read on its nodes, or run this command as root on the agent's machine"
          : `"muster explain ${Name}" shows why`,
    },
  )
}

function notesOf(
  { AgeSeconds, Instances, ServeCritical }: DnsVerdictJson,
  hidden: string | undefined,
): readonly string[] {
  const notes = hidden === undefined ? [] : [hidden]
  if (AgeSeconds < 0) notes.push('no server has confirmed these instances since the agent started')
  if (AgeSeconds >= minNotedAgeSeconds) notes.push(`no server has confirmed these instances for ${AgeSeconds}s`)
  if (Instances.some(({ LastResort }) => LastResort)) notes.push(lastResortReason(ServeCritical))
  return notes
}
