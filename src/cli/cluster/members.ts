import { warningOf } from '../../api-client/response.js'
import { MusterError } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import { addTo } from '../../lib/data/grouped.js'
import type { MemberJson } from '../../model/api/agent.js'
import { buildOf } from '../../version.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import { getList } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { reportEmpty } from '../output/report-empty.js'
import { table } from '../output/table.js'

const statusNames = ['none', 'alive', 'leaving', 'left', 'failed']

export const command: CliCommand = {
  usage: 'members [options]',
  description: 'Lists the members of the cluster that the agent belongs to.',
  exits: [
    [0, 'members are listed'],
    [1, 'the request to the agent failed'],
    [2, 'no member matches'],
  ],
  examples: [
    ['muster members', 'all members'],
    ['muster members -status=failed', 'members that stopped responding'],
    ['muster members -wan', 'the servers of all datacenters'],
    ['muster members -format=json', 'for scripts, in the format of /v1/agent/members'],
  ],
  flags: [
    boolFlag('detailed', 'show every tag'),
    stringFlag('status', 'REGEXP', 'only members whose status matches (default .*)'),
    stringFlag('filter', 'EXPRESSION', 'only members that match, e.g. Tags.role == consul'),
    boolFlag('wan', 'list the members of the WAN pool'),
    stringFlag('segment', 'NAME', 'only members of this network segment (default: all)'),
    formatFlag,
    ...clientFlags,
  ],
  async run(flags, io) {
    const json = wantsJson(flags)
    const status = pattern(flagValue(flags, 'status') ?? '.*')
    const wan = flagIsSet(flags, 'wan')
    const client = await ApiClient.connect(flags, io)
    const { body, headers, hidden } = await getList<MemberJson[]>(client, '/v1/agent/members', {
      ...(wan ? { wan: '1' } : { segment: flagValue(flags, 'segment') ?? '_all' }),
      filter: flagValue(flags, 'filter'),
    })
    const warning = warningOf({ headers })
    if (warning !== undefined) io.err(`Warning: ${warning}\n`)
    const matching = body
      .filter(member => status.test(statusNames[member.Status] ?? 'none'))
      .sort((a, b) => compare(segment(a), segment(b)) || compare(a.Name, b.Name))
    if (json) printJson(io, matching)
    if (matching.length === 0) {
      reportEmpty(io, hidden)
      return 2
    }
    const rows = flagIsSet(flags, 'detailed') ? detailed(matching) : standard(matching)
    if (!json)
      io.out(table(rows, { width: io.width }) + matching.map(absenceNote).join('') + unknownStatusNote(matching))
    return 0
  },
}

/** Returns a note about members with unknown status. Without a leader, the agent shows their last known status. */
export function unknownStatusNote(members: readonly Pick<MemberJson, 'Name' | 'UnheardSince'>[]): string {
  const bySince = new Map<string, string[]>()
  for (const { Name, UnheardSince: since } of members) if (since !== undefined) addTo(bySince, since, Name)
  return [...bySince]
    .map(
      ([since, names]) =>
        `${names.join(', ')}: not heard from since ${since === '' ? 'this agent started' : since} (no leader)\n`,
    )
    .join('')
}

function absenceNote({ Name, Absence }: MemberJson): string {
  if (Absence === undefined) return ''
  const state = Absence.Reason === 'restarting' ? 'restarting' : 'not in contact with a server'
  return `${Name}: ${state} since ${Absence.Since}; the results of its checks may be outdated\n`
}

function pattern(text: string): RegExp {
  try {
    return new RegExp(`^(?:${text})$`)
  } catch {
    throw new MusterError('USAGE', `-status: "${text}" is not a regular expression`)
  }
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)

const segment = ({ Tags }: MemberJson): string =>
  Tags.role === 'consul' ? '<all>' : Tags.segment === undefined || Tags.segment === '' ? '<default>' : Tags.segment

const address = ({ Addr, Port }: MemberJson): string => hostPort(Addr, Port)

const standard = (members: readonly MemberJson[]): string[][] => [
  ['Node', 'Address', 'Status', 'Type', 'Build', 'Protocol', 'DC', 'Segment'],
  ...members.map(member => [
    member.Name,
    address(member),
    statusNames[member.Status] ?? 'none',
    member.Tags.role === 'consul' ? 'server' : 'client',
    buildOf(member.Tags.build ?? ''),
    String(member.ProtocolCur),
    member.Tags.dc ?? '',
    segment(member),
  ]),
]

const detailed = (members: readonly MemberJson[]): string[][] => [
  ['Node', 'Address', 'Status', 'Tags'],
  ...members.map(member => [
    member.Name,
    address(member),
    statusNames[member.Status] ?? 'none',
    Object.entries({ ...member.Tags, segment: segment(member) })
      .sort(([a], [b]) => compare(a, b))
      .map(([key, value]) => `${key}=${value}`)
      .join(','),
  ]),
]
