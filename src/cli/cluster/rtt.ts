import type { NodeCoordinateJson, DatacenterCoordinatesJson } from '../../model/api/catalog.js'
import { roundTrip, type Coordinate } from '../../model/catalog/coordinate.js'
import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet } from '../../lib/process/flags.js'
import { sameName } from '../../lib/text/same-name.js'
import { agentIdentity } from '../api/agent-self.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import { getList } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'

export const command: CliCommand = {
  usage: 'rtt [options] NODE1 [NODE2]',
  description:
    'Estimates the round-trip time between two nodes from their network coordinates. NODE2 defaults to the node of the agent. With -wan, specify servers as NODE.DATACENTER.',
  examples: [
    ['muster rtt n2', 'from n2 to the agent'],
    ['muster rtt n2 n3', 'from n2 to n3'],
    ['muster rtt -wan s1.dc1 s1.dc2', 'between servers of two datacenters'],
  ],
  flags: [
    boolFlag('wan', 'use WAN coordinates; specify servers as NODE.DATACENTER'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  interspersed: true,
  async run(flags, io) {
    const [first, second, ...more] = flags.positional
    if (first === undefined || more.length > 0) {
      throw new MusterError(
        'USAGE',
        first === undefined ? 'one or two node names are needed' : `too many arguments: ${more.join(' ')}`,
      )
    }
    const wan = flagIsSet(flags, 'wan')
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const other = second ?? (await agentName(client, wan))
    const find = await (wan ? serverCoordinates(client, [first, other]) : nodeCoordinates(client))
    const from = find(first)
    const to = find(other)
    const milliseconds = (roundTrip(from, to) * 1000).toFixed(3)
    const coordinates = wan ? 'WAN' : 'LAN'
    if (json) printJson(io, { From: first, To: other, Milliseconds: Number(milliseconds), Coordinates: coordinates })
    else io.out(`Estimated ${first} <-> ${other} rtt: ${milliseconds} ms (using ${coordinates} coordinates)\n`)
    return 0
  },
}

type CoordinateLookup = (name: string) => Coordinate

async function agentName(client: ApiClient, wan: boolean): Promise<string> {
  const { node, datacenter } = await agentIdentity(client)
  return wan ? `${node}.${datacenter}` : node
}

async function nodeCoordinates(client: ApiClient): Promise<CoordinateLookup> {
  const { body: entries, hidden } = await getList<readonly NodeCoordinateJson[]>(client, '/v1/coordinate/nodes')
  return name =>
    requireCoordinate(
      entries.find(({ Node }) => sameName(Node, name)),
      name,
      hidden,
    )
}

async function serverCoordinates(client: ApiClient, names: readonly string[]): Promise<CoordinateLookup> {
  for (const name of names) {
    if (!/^.+\..+$/.test(name))
      throw new MusterError('USAGE', `-wan: "${name}" is not a valid server name`, {
        hint: 'write NODE.DATACENTER, as "muster members -wan" shows it',
      })
  }
  const datacenters = await client.get<readonly DatacenterCoordinatesJson[]>('/v1/coordinate/datacenters')
  return name =>
    requireCoordinate(
      datacenters.flatMap(({ Datacenter, Coordinates }) =>
        Coordinates.filter(({ Node }) => sameName(`${Node}.${Datacenter}`, name)),
      )[0],
      name,
    )
}

function requireCoordinate(row: NodeCoordinateJson | undefined, name: string, hidden?: string): Coordinate {
  if (row === undefined) {
    throw new MusterError('CLI_NO_COORDINATE', `Could not find a coordinate for node "${name}"`, {
      hint: hidden ?? 'a newly started agent gets a coordinate within 30 seconds, unless disable_coordinates is set',
    })
  }
  const { Vec, Error, Adjustment, Height } = row.Coord
  return { vec: Vec, error: Error, adjustment: Adjustment, height: Height }
}
