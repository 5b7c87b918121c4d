import { anonymousAccessor } from '../../acl/model/access.js'
import { MusterError } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import { count } from '../../lib/text/count.js'
import { firstLine } from '../../lib/text/first-line.js'
import { printable } from '../../lib/text/printable.js'
import { Client } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { Command } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { table } from '../output/table.js'
import { age } from '../services/check-lines.js'
import { explain, type Explanation, type InstanceExplanation } from './explanation.js'
import { collectFacts, type TagCheckRow } from './facts.js'

export const command: Command = {
  usage: 'explain [options] SERVICE',
  description:
    'Explains why a service is or is not in the DNS answers of the agent. For each instance, shows where it is declared, whether it is synced, its checks with their last change, maintenance, priority, the ACL decision for the DNS token, and the names that resolve to it.',
  exits: [
    [0, 'at least one instance is in DNS'],
    [1, 'unknown, because a request to the agent failed or your token may not read the instances'],
    [2, 'no instance is in DNS'],
  ],
  examples: [
    ['muster explain web', 'why does web.service.consul not resolve?'],
    ['muster explain -format=json web', 'for scripts'],
  ],
  interspersed: true,
  flags: [formatFlag, ...clientFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const [name = '', ...more] = flags.positional
    if (name === '' || more.length > 0)
      throw new MusterError('USAGE', 'exactly one service name is required', { hint: 'e.g. muster explain web' })
    const explanation = explain(name, await collectFacts(await Client.connect(flags, io), name))
    const [, service] = /(?:^|\.)_?([^._][^.]*)(?:\._tcp)?\.service\../i.exec(name) ?? []
    if (service !== undefined && explanation.Instances.length === 0)
      throw new MusterError('USAGE', `"${name}" is a DNS name, not a service name`, {
        hint: `run muster explain ${service}`,
      })
    if (json) printJson(io, explanation)
    else io.out(text(explanation, Date.now()))
    if (explanation.InDNS === null) return 1
    return explanation.InDNS ? 0 : 2
  },
}

const lines = (all: readonly string[]): string => all.map(line => `${printable(line)}\n`).join('')

function summary({ Service, Name, InDNS, Instances }: Explanation): string {
  if (InDNS === null) return `${Name} may be in DNS: your token may not read all of its instances`
  if (Instances.length === 0)
    return `${Name} is not in DNS: neither the catalog nor this agent has a service "${Service}"`
  const answered = Instances.filter(one => one.InDNS).length
  return `${Name} is ${InDNS ? '' : 'not '}in DNS: ${answered} of ${count(Instances.length, 'instance')}`
}

function text(explanation: Explanation, now: number): string {
  const { Instances, Notes } = explanation
  const head = lines([summary(explanation), ...Notes.map(note => `Note: ${note}`)])
  return [head, ...Instances.map(one => instanceText(one, explanation, now))].join('\n')
}

function instanceText(instance: InstanceExplanation, { DNSToken = '' }: Explanation, now: number): string {
  const { ID, Node, Address, Port, Origin, OriginUnknown, Synced, SyncProblem = '', Maintenance, ACL } = instance
  const result = ({ Status, StatusSince, Output }: TagCheckRow): string =>
    `${Status}${StatusSince === undefined ? '' : ` for ${age(StatusSince, now)}`}${Output === '' ? '' : `: ${firstLine(Output)}`}`
  const token = DNSToken === '' || DNSToken === anonymousAccessor ? 'the anonymous token' : `token ${DNSToken}`
  const sections: readonly (readonly [string, readonly string[]])[] = [
    ['Because', instance.Reasons],
    ['Declared', [Origin || `unknown${OriginUnknown === undefined ? '' : ` (${OriginUnknown})`}`]],
    ['Synced', [Synced === null ? 'unknown' : Synced ? 'yes' : `no: ${SyncProblem}`]],
    ['Checks', instance.Checks.map(check => `${check.CheckID} is ${result(check)}`)],
    ['Tag checks', Object.entries(instance.TagsFromChecks).map(([tag, check]) => `${tag} is ${result(check)}`)],
    ['Maintenance', Maintenance.length === 0 ? ['no'] : Maintenance],
    ['Priority', [String(instance.Priority)]],
    ['ACL', [ACL === 'allowed' || ACL === 'denied' ? `${ACL} for ${token}` : ACL]],
    [
      'Names',
      instance.Names.map(one => one.Name + (one.InAddressAnswers ? '' : ' (SRV only: a better priority is healthy)')),
    ],
  ]
  const where = `${ID} on ${Node || 'this node'} at ${hostPort(Address, Port)}`
  return (
    lines([`${where} is ${instance.InDNS ? '' : 'not '}in DNS`])
    + table(sections.flatMap(([label, values]) => values.map((value, i) => [i === 0 ? `  ${label}:` : '', value])))
  )
}
