import { warningOf } from '../../api-client/response.js'
import type { AgentResponse } from '../../api-client/types.js'
import { expandEnvFlag } from '../../config/index.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { MusterError } from '../../lib/errors.js'
import { flagValue, selectorFlag, stringFlag } from '../../lib/process/flags.js'
import { sameName } from '../../lib/text/same-name.js'
import type { NodeJson, NodeServicesJson, CheckJson } from '../../model/api/catalog.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { getList } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import type { Io } from '../output/io.js'
import { assertNotInterrupted, sendConcurrently } from './send-concurrently.js'
import { servicesInFiles } from './service-files.js'
import { pathSegment } from '../../lib/http/path-segment.js'

interface ServiceOwner {
  readonly node: string
  readonly service: string
  /** `live`: the node's agent is running. `failed`: its agent has failed. `none`: an external node without an agent. */
  readonly agent: 'live' | 'failed' | 'none'
}

interface OwnerSearch {
  readonly owners: readonly ServiceOwner[]
  /** Why there may be others. */
  readonly hidden: string | undefined
}

/** Number of nodes queried concurrently. */
const concurrency = 16

/**
 * Returns the nodes that have a service with this ID. Queries every node because IDs are unique only per node.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
async function serviceOwners(client: ApiClient, id: string): Promise<OwnerSearch> {
  const listing = await getList<NodeJson[]>(client, '/v1/catalog/nodes')

  const owners: ServiceOwner[] = []
  let { hidden } = listing
  await mapConcurrently(listing.body, concurrency, async ({ Node: node }) => {
    const found = await getList<NodeServicesJson | null>(client, `/v1/catalog/node-services/${pathSegment(node)}`, {
      filter: `ID == ${JSON.stringify(id)}`,
    })
    hidden ??= found.hidden
    const service = found.body?.Services?.find(({ ID }) => ID === id)?.Service
    if (service !== undefined) owners.push({ node, service, agent: await agentOf(client, node) })
  })
  return { owners: owners.sort((a, b) => (a.node < b.node ? -1 : 1)), hidden }
}

async function agentOf(client: ApiClient, node: string): Promise<ServiceOwner['agent']> {
  const checks = await client.get<CheckJson[]>(`/v1/health/node/${pathSegment(node)}`)
  const liveness = checks.find(({ CheckID }) => CheckID === 'serfHealth')
  return liveness === undefined ? 'none' : liveness.Status === 'critical' ? 'failed' : 'live'
}

export const command: CliCommand = {
  usage: 'services deregister [options] [FILE...]',
  description:
    'Deregisters services by ID or from definition files. Looks on the agent first, then on the only other node that has the service. A service declared in a configuration file of its agent cannot be deregistered, unless reject_api_overrides is false; remove it from the file instead. It prints each service that it has deregistered.',
  examples: [
    ['muster services deregister -id=web1', 'by ID'],
    ['muster services deregister -id=web1 -node=n2', 'if several nodes have a service with that ID'],
    ['muster services deregister web.json', 'all services that a file declares'],
  ],
  flags: [
    stringFlag('id', 'ID', 'ID of the service', { rejectsSecond: true }),
    selectorFlag('node', 'NODE', "node that has the service (default: the agent's, or else the only node that has it)"),
    expandEnvFlag,
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  async run(flags, io) {
    const id = flagValue(flags, 'id') ?? ''
    if (id === '' && flags.positional.length === 0)
      throw new MusterError('USAGE', 'Service deregistration requires at least one argument or flags.')
    if (id !== '' && flags.positional.length > 0) throw new MusterError('USAGE', 'Cannot specify both -id and files')
    const ids = id !== '' ? [id] : (await servicesInFiles(flags, io)).map(service => service.id)
    const client = await ApiClient.connect(flags, io)
    client.giveUpAfter(io.interrupted)
    const { body: services } = await getList<Record<string, unknown>>(client, '/v1/agent/services')
    const localIds = new Set(Object.keys(services).map(localId => localId.toWellFormed()))
    const node = flagValue(flags, 'node')
    const isOnAgent = (one: string): boolean => localIds.has(one.toWellFormed())
    const isDirect = (one: string): boolean => node === undefined && isOnAgent(one)
    await sendConcurrently(
      ids.filter(isDirect),
      io.interrupted,
      one => deregister(client, one, undefined),
      (one, response) => report(io, one, response),
    )
    let code = 0
    for (const one of ids.filter(other => !isDirect(other))) {
      assertNotInterrupted(io.interrupted)
      const isDone = await deregisterOnOwner(client, io, one, node, isOnAgent(one)).catch((error: unknown) => {
        // With ACLs, the agent rejects an ID that it does not know. That must not hide the other services.
        if (ids.length === 1 || !(error instanceof MusterError) || error.status !== 404) throw error
        io.err(`Error: found no service "${one}"\n`)
        return false
      })
      if (!isDone) code = 1
    }
    return code
  },
}

/** Deregisters through the agent on `node`, or through the target agent if `node` is undefined. */
const deregister = (client: ApiClient, id: string, node: string | undefined): Promise<AgentResponse> =>
  client.put(`/v1/agent/service/deregister/${pathSegment(id)}`, { node })

function report(io: Io, id: string, response: AgentResponse, note = ''): true {
  io.out(`Deregistered service: ${id}\n`)
  io.err(note)
  const warning = warningOf(response)
  if (warning !== undefined) io.err(`  warning: ${warning}\n`)
  return true
}

/**
 * Finds the node that has the service and deregisters it there. Returns false if several nodes have it or the node's
 * agent has failed.
 */
async function deregisterOnOwner(
  client: ApiClient,
  io: Io,
  id: string,
  nodeName: string | undefined,
  isOnAgent: boolean,
): Promise<boolean> {
  const { owners: all, hidden } = await serviceOwners(client, id)
  const owners = nodeName === undefined ? all : all.filter(({ node }) => sameName(node, nodeName))
  const [owner] = owners
  if (owner === undefined) {
    if (hidden !== undefined) io.err(`Warning: found no service "${id}", but ${hidden}\n`)
    // Deregistering twice succeeds, as in Consul. Without the node, the agent would deregister its own service.
    report(io, id, await deregister(client, id, isOnAgent ? nodeName : undefined))
    const absence = nodeName === undefined ? 'no node has a service' : `node ${nodeName} has no service`
    if (hidden === undefined) io.err(`  note: ${absence} "${id}"\n`)
    return true
  }
  if (owners.length > 1) {
    io.err(
      `Error: ${owners.length} nodes have a service "${id}":\n${owners.map(line).join('')}  name one of them with -node\n`,
    )
    return false
  }
  if (owner.agent === 'live')
    return report(io, id, await deregister(client, id, owner.node), `  it belonged to node ${owner.node}\n`)
  if (owner.agent === 'failed') {
    io.err(
      `Error: service "${id}" belongs to node ${owner.node}, whose agent does not answer\n  "muster force-leave ${owner.node}" removes the node with all its services; they come back with its agent\n`,
    )
    return false
  }
  await client.put('/v1/catalog/deregister', {}, { Node: owner.node, ServiceID: id })
  io.out(`Deregistered service: ${id}\n`)
  io.err(`  it belonged to node ${owner.node}, which has no agent: it was removed from the catalog\n`)
  return true
}

const agentNotes: Readonly<Record<ServiceOwner['agent'], string>> = {
  live: '',
  failed: ' (its agent does not answer)',
  none: ' (registered in the catalog, without an agent)',
}

const line = ({ node, service, agent }: ServiceOwner): string => `  ${node}: service ${service}${agentNotes[agent]}\n`
