import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, type ParsedFlags } from '../../lib/process/flags.js'
import type { UsageJson } from '../../model/api/operator.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { table } from '../output/table.js'

export const command: CliCommand = {
  usage: 'operator usage instances [options]',
  description: 'Counts the nodes, the services and their instances in the catalog.',
  examples: [
    ['muster operator usage instances', 'in this datacenter'],
    ['muster operator usage instances -datacenter=dc2', 'in another datacenter'],
  ],
  flags: [
    boolFlag('all-datacenters', 'count in every known datacenter'),
    boolFlag('billable', 'show only the instances other than the servers and the service mesh'),
    boolFlag('connect', 'show only the instances of the service mesh'),
    formatFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  rejectsArguments: 'select a datacenter with -datacenter=NAME',
  async run(flags, io) {
    const json = wantsJson(flags)
    const columns = Object.entries(columnsOf(flags))
    const client = await ApiClient.connect(flags, io)
    const { Usage: usage } = await client.get<{ readonly Usage: Readonly<Record<string, UsageJson>> }>(
      '/v1/operator/usage',
      {
        global: flagIsSet(flags, 'all-datacenters') ? 'true' : undefined,
      },
    )
    const rows = Object.entries(usage).map(([datacenter, counts]) => [
      datacenter,
      ...columns.map(([, count]) => String(count(counts))),
    ])
    if (json) printJson(io, usage)
    else io.out(table([['Datacenter', ...columns.map(([title]) => title)], ...rows], { width: io.width }))
    return 0
  },
}

function columnsOf(flags: ParsedFlags): Readonly<Record<string, (counts: UsageJson) => number>> {
  const billable = flagIsSet(flags, 'billable')
  const connect = flagIsSet(flags, 'connect')
  if (billable && connect) throw new MusterError('USAGE', 'Cannot specify both -billable and -connect flags')
  if (billable) return { 'Billable service instances': counts => counts.BillableServiceInstances }
  if (connect)
    return {
      'Connect service instances': counts => Object.values(counts.ConnectServiceInstances).reduce((a, b) => a + b, 0),
    }
  return {
    'Nodes': counts => counts.Nodes,
    'Services': counts => counts.Services,
    'Service instances': counts => counts.ServiceInstances,
  }
}
