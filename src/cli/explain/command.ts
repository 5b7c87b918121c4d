import { anonymousAccessor } from '../../model/acl/access.js'
import { MusterError } from '../../lib/errors.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { firstLine } from '../../lib/text/first-line.js'
import { printable } from '../../lib/text/printable.js'
import type { ChangeJson } from '../../model/api/changes.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { painter } from '../output/style.js'
import { table } from '../output/table.js'
import { age } from '../services/check-lines.js'
import { addressText } from '../services/service-address.js'
import { readAgentReports } from './agent-reports.js'
import {
  explain,
  inDnsText,
  summary,
  type DnsExplanation,
  type DnsName,
  type InstanceExplanation,
} from './explanation.js'
import { collectFacts, type Facts, type TagCheckRow } from './facts.js'
import { recentChanges, withLastChanges } from './last-changes.js'
import { lastResortReason } from './selection.js'
import { localTime } from '../changes/local-time.js'

export const command: CliCommand = {
  usage: 'explain [options] NAME',
  description:
    'Explains why a name is or is not in the DNS answers of the agent. NAME is a service, `TAG.SERVICE`, or any DNS name. For each instance, shows where it is declared, whether it is synced, its checks with their last change, maintenance, priority, the ACL decision for the DNS token, the names that resolve to it, the revision and problems of its agent, and the last change that matters.',
  exits: [
    [0, 'an A, AAAA, SRV or PTR query for the name gets records'],
    [1, 'unknown, because a request failed, the agent has no data, or your token may not read the instances'],
    [2, 'the name is not in DNS'],
  ],
  examples: [
    ['muster explain web', 'why does web.service.consul not resolve?'],
    ['muster explain primary.db.service.dc2.consul', 'a tag in another datacenter'],
    ['muster explain -format=json web', 'for scripts'],
  ],
  interspersed: true,
  flags: [formatFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const [name = '', ...more] = flags.positional
    if (name === '' || more.length > 0)
      throw new MusterError('USAGE', 'exactly one service name or DNS name is required', {
        hint: 'e.g. muster explain web',
      })
    const client = await ApiClient.connect(flags, io)
    const facts = await collectFacts(client, name)
    const [changes, reports] = await Promise.all([
      recentChanges(client, facts.service, facts.verdict.Datacenter),
      readAgentReports(client, facts),
    ])
    const explanation = withLastChanges(explain(facts, reports), changes)
    if (json) printJson(io, explanation)
    else io.out(text(facts, explanation, Date.now(), io))
    if (explanation.InDNS === null) return 1
    return explanation.InDNS ? 0 : 2
  },
}

const lines = (all: readonly string[]): string => all.map(line => `${printable(line)}\n`).join('')

type Terminal = Pick<Io, 'width' | 'color'>

function text(facts: Facts, explanation: DnsExplanation, now: number, terminal: Terminal): string {
  const { Instances, Notes, LastChange } = explanation
  const notes = lines([
    ...Notes.map(note => `Note: ${note}`),
    ...changeText(LastChange, now).map(text => `Last change: ${text}`),
  ])
  const head = `${summary(facts, painter(terminal.color))}\n${notes}`
  return [head, ...Instances.map(one => instanceText(one, explanation, now, terminal))].join('\n')
}

function changeText(change: ChangeJson | undefined, now: number): readonly string[] {
  if (change === undefined) return []
  const { Time, Subject, Action, Message } = change
  return [`${localTime(Time, new Date(now))} ${Subject} ${Action}${Message === '' ? '' : `, ${Message}`}`]
}

function nameText(name: DnsName): string {
  const { Name, Nearer } = name
  if (Nearer !== undefined) return `${Name} (SRV only: dns_config.prefer chooses the instances of this ${Nearer})`
  if (name.ZeroWeight) return `${Name} (SRV only: its weight is 0, and dns_config.weighted is set)`
  return name.InAddressAnswers ? Name : `${Name} (SRV only: a better priority is healthy)`
}

function problemLines({ Node, Agent }: InstanceExplanation): readonly string[] {
  const { Problems = [], Unknown } = Agent ?? {}
  return [
    ...Problems.map(({ Message }) => Message),
    ...(Unknown === undefined ? [] : [`unknown (${Unknown})`]),
    ...(Problems.length === 0 ? [] : [`for the cause, run "muster doctor" on ${Node}`]),
  ]
}

function instanceText(
  instance: InstanceExplanation,
  { DNSToken = '', ServeCritical }: DnsExplanation,
  now: number,
  { width, color }: Terminal,
): string {
  const { ID, Node, Address, Port, Origin, OriginUnknown, Synced, SyncProblem = '', Maintenance, ACL } = instance
  const result = ({ Status, StatusSince, Output }: TagCheckRow): string =>
    `${Status}${StatusSince === undefined ? '' : ` for ${age(StatusSince, now)}`}${Output === '' ? '' : `: ${firstLine(withoutRequestSecrets(Output))}`}`
  const token = DNSToken === '' || DNSToken === anonymousAccessor ? 'the anonymous token' : `token ${DNSToken}`
  const sections: readonly (readonly [string, readonly string[]])[] = [
    ['Because', instance.LastResort ? [lastResortReason(ServeCritical)] : instance.Reasons],
    ['Declared', [Origin || `unknown${OriginUnknown === undefined ? '' : ` (${OriginUnknown})`}`]],
    ['Synced', [Synced === null ? 'unknown' : Synced ? 'yes' : `no: ${SyncProblem}`]],
    ['Checks', instance.Checks.map(check => `${check.CheckID} is ${result(check)}`)],
    ['Tag checks', Object.entries(instance.TagsFromChecks).map(([tag, check]) => `${tag} is ${result(check)}`)],
    ['Maintenance', Maintenance.length === 0 ? ['no'] : Maintenance],
    ['Priority', [String(instance.Priority)]],
    ['Weight', instance.Weight === undefined ? [] : [String(instance.Weight)]],
    ['ACL', [ACL === 'allowed' || ACL === 'denied' ? `${ACL} for ${token}` : ACL]],
    ['Names', instance.Names.map(nameText)],
    ['Revision', instance.Agent?.Revisions.map(({ Revision, Directory }) => `${Revision} in ${Directory}`) ?? []],
    ['Problems', problemLines(instance)],
    ['Last change', changeText(instance.LastChange, now)],
  ]
  const address = addressText(Address, instance.RequestedPort ?? Port)
  const where = `${ID} on ${Node || 'this node'}${address === '' ? '' : ` at ${address}`}`
  return (
    `${printable(where)} ${inDnsText(instance.InDNS, painter(color))}\n`
    + table(
      sections.flatMap(([label, values]) => values.map((value, i) => [i === 0 ? `  ${label}:` : '', value])),
      { width },
    )
  )
}
