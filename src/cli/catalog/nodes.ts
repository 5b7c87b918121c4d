import type { ApiQuery } from '../../api-client/types.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag } from '../../lib/process/flags.js'
import type { NodeJson } from '../../model/api/catalog.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import { getList, type Listing } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { pairs } from '../input/pairs.js'
import { reportEmpty } from '../output/report-empty.js'
import { table } from '../output/table.js'
import { declaredAt } from './declared-node.js'
import { pathSegment } from '../../lib/http/path-segment.js'

/** A service instance has its node's metadata in `NodeMeta`. */
interface CatalogInstanceRow extends NodeJson {
  readonly NodeMeta: NodeJson['Meta']
}

export const command: CliCommand = {
  usage: 'catalog nodes [options]',
  description: 'Lists the nodes in the catalog.',
  examples: [
    ['muster catalog nodes', 'all nodes'],
    ['muster catalog nodes -service=web', 'nodes that run a service'],
    ['muster catalog nodes -node-meta=rack=r1 -detailed', 'filter by metadata and show all details'],
  ],
  flags: [
    boolFlag('detailed', 'show the full ID, tagged addresses and metadata'),
    stringFlag('filter', 'EXPRESSION', 'only nodes that match the filter expression'),
    stringFlag('near', 'NODE', 'sort by round-trip time from this node (_agent: the node of the agent)'),
    stringFlag('node-meta', 'KEY=VALUE', 'only nodes with this metadata; repeatable', { repeatable: true }),
    selectorFlag('service', 'NAME', 'only nodes that run this service'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  rejectsArguments: 'select nodes with -service=NAME, -node-meta=KEY=VALUE or -filter=EXPRESSION',
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const query = {
      'filter': flagValue(flags, 'filter'),
      'near': flagValue(flags, 'near'),
      'node-meta': Object.entries(pairs(flags, 'node-meta')).map(([key, value]) => `${key}:${value}`),
    }
    const service = flagValue(flags, 'service')
    const { body: nodes, hidden } =
      service === undefined
        ? await getList<NodeJson[]>(client, '/v1/catalog/nodes', query)
        : await nodesOfService(client, service, query)
    if (nodes.length === 0)
      reportEmpty(io, hidden, !json && 'No nodes match the given query - try expanding your search.')
    if (json) printJson(io, nodes)
    else if (nodes.length > 0) {
      const rows = flagIsSet(flags, 'detailed') ? detailed(await withOrigins(client, nodes)) : standard(nodes)
      io.out(table(rows, { width: io.width }))
    }
    return 0
  },
}

/** Returns one row per node, even if it runs several instances. */
async function nodesOfService(client: ApiClient, service: string, query: ApiQuery): Promise<Listing<NodeJson[]>> {
  const found = await getList<CatalogInstanceRow[]>(client, `/v1/catalog/service/${pathSegment(service)}`, query)
  const byName = new Map(found.body.map(instance => [instance.Node, { ...instance, Meta: instance.NodeMeta }]))
  return { ...found, body: [...byName.values()] }
}

const standard = (nodes: readonly NodeJson[]): string[][] => [
  ['Node', 'ID', 'Address', 'DC'],
  ...nodes.map(node => [node.Node, node.ID.slice(0, 8), node.Address, node.Datacenter]),
]

const withOrigins = (client: ApiClient, nodes: readonly NodeJson[]): Promise<readonly NodeJson[]> =>
  mapConcurrently(nodes, 16, async node => {
    const Origin = await declaredAt(client, node)
    return Origin === undefined ? node : { ...node, Origin }
  })

/** The Origin column appears only if some nodes are mirrored from Consul or declared in files. */
function detailed(nodes: readonly NodeJson[]): string[][] {
  const hasOrigins = nodes.some(({ Origin }) => Origin !== undefined)
  return [
    ['Node', 'ID', 'Address', 'DC', 'TaggedAddresses', 'Meta', ...(hasOrigins ? ['Origin'] : [])],
    ...nodes.map(node => [
      node.Node,
      node.ID,
      node.Address,
      node.Datacenter,
      joined(node.TaggedAddresses),
      joined(node.Meta),
      ...(hasOrigins ? [node.Origin ?? ''] : []),
    ]),
  ]
}

const joined = (map: Readonly<Record<string, string>> | null): string =>
  Object.entries(map ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(', ')
