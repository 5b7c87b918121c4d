import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag } from '../../lib/process/flags.js'
import type { ServiceJson } from '../../model/api/catalog.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import { getList, type Listing } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { pairs } from '../input/pairs.js'
import { reportEmpty } from '../output/report-empty.js'
import { table } from '../output/table.js'
import { pathSegment } from '../../lib/http/path-segment.js'

export const command: CliCommand = {
  usage: 'catalog services [options]',
  description: 'Lists the names of all services in the catalog.',
  examples: [
    ['muster catalog services -tags', 'with their tags'],
    ['muster catalog services -node=n1', 'the services on one node'],
  ],
  flags: [
    selectorFlag('node', 'NAME', 'only services on this node (name or ID)'),
    stringFlag('node-meta', 'KEY=VALUE', 'only services on nodes with this metadata; repeatable', { repeatable: true }),
    boolFlag('tags', 'show the tags too'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  rejectsArguments:
    'select a node with -node=NAME; for the nodes of a service, run "muster catalog nodes -service=NAME"',
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const node = flagValue(flags, 'node')
    const meta = Object.entries(pairs(flags, 'node-meta')).map(([key, value]) => `${key}:${value}`)
    const { body: services, hidden } =
      node === undefined
        ? await getList<Record<string, string[]>>(client, '/v1/catalog/services', { 'node-meta': meta })
        : await ofNode(client, node)
    const rows = Object.entries(services).sort(([a], [b]) => (a < b ? -1 : 1))
    if (rows.length === 0)
      reportEmpty(io, hidden, !json && 'No services match the given query - try expanding your search.')
    if (json) printJson(io, Object.fromEntries(rows))
    else if (rows.length > 0)
      io.out(
        table(
          rows.map(([name, tags]) => (flagIsSet(flags, 'tags') ? [name, [...tags].sort().join(',')] : [name])),
          { width: io.width },
        ),
      )
    return 0
  },
}

async function ofNode(client: ApiClient, node: string): Promise<Listing<Record<string, string[]>>> {
  const found = await getList<{ Services: Record<string, ServiceJson> } | null>(
    client,
    `/v1/catalog/node/${pathSegment(node)}`,
  )
  const tags = new Map<string, Set<string>>()
  for (const service of Object.values(found.body?.Services ?? {})) {
    const known = tags.get(service.Service) ?? new Set()
    tags.set(service.Service, new Set([...known, ...(service.Tags ?? [])]))
  }
  return { ...found, body: Object.fromEntries([...tags].map(([name, set]) => [name, [...set]])) }
}
