import { grouped } from '../../lib/data/grouped.js'
import { flagValue, stringFlag } from '../../lib/process/flags.js'
import { firstLine } from '../../lib/text/first-line.js'
import type { AnyAgentServiceJson, SyncDenialJson } from '../../model/api/agent.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { reportEmpty } from '../output/report-empty.js'
import { checkText, countsTowardsHealth, isMaintenance } from './check-lines.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import { getList } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { overrideWarnings, readOverrides } from './overrides.js'
import { addressText, dnsAddress, readNodeAddress } from './service-address.js'
import { denialWarnings, readDenials } from './sync-denials.js'
import { statusLayout, table } from '../output/table.js'

const severity: readonly string[] = ['passing', 'warning', 'critical']
const statusColumn = 3

export const command: CliCommand = {
  usage: 'services list [options]',
  description:
    'Lists the services of the agent, each with the address that DNS gives, the worst status of its checks, and its origin (a file and line, or the API). The status is "maintenance" in maintenance mode, and "denied" when the agent may not write the service to the catalog. A warning names each service or check of a file that is overridden through the API.',
  examples: [
    ['muster services list', 'a table'],
    ['muster services list -format=json', 'for scripts'],
  ],
  flags: [
    formatFlag,
    stringFlag('filter', 'EXPRESSION', 'only services that match the filter expression'),
    ...clientFlags,
  ],
  async run(flags, io) {
    const json = wantsJson(flags)
    const client = await ApiClient.connect(flags, io)
    const [{ body: services, hidden }, { body: checks }, denials, overrides, nodeAddress] = await Promise.all([
      getList<Record<string, AnyAgentServiceJson>>(client, '/v1/agent/services', {
        filter: flagValue(flags, 'filter'),
      }),
      getList<Record<string, CheckJson>>(client, '/v1/agent/checks'),
      readDenials(client),
      readOverrides(client),
      readNodeAddress(client),
    ])
    const denied = new Map(denials.flatMap(denial => serviceIdOf(denial, checks).map(id => [id, denial] as const)))
    const checksByService = grouped(Object.values(checks), ({ ServiceID }) => ServiceID)
    const checksOf = (id: string) => [id, ''].flatMap(owner => checksByService.get(owner) ?? [])
    const rows = Object.values(services)
      .sort((a, b) => (a.ID < b.ID ? -1 : 1))
      .map(service => ({
        ...service,
        ...(deniedStatus(denied.get(service.ID)) ?? serviceStatusOf(service.ID, checksOf(service.ID))),
      }))
    if (rows.length === 0) reportEmpty(io, hidden, !json && 'No services are registered with this agent.')
    if (json) printJson(io, rows)
    else if (rows.length > 0) {
      const reasons = rows.some(row => row.Reason !== '')
      io.out(
        table(
          [
            ['ID', 'Service', 'Address', 'Status', 'Tags', 'Origin', ...(reasons ? ['Reason'] : [])],
            ...rows.map(row => [
              row.ID,
              row.Service,
              addressText(dnsAddress(row, nodeAddress), row.Port) || '-',
              row.Maintenance === true ? 'maintenance' : row.Status,
              row.Tags.join(',') || '-',
              row.Origin ?? '-',
              ...(reasons ? [row.Reason || '-'] : []),
            ]),
          ],
          statusLayout(io, statusColumn),
        ),
      )
    }
    if (denials.length > 0) io.err(denialWarnings(denials))
    io.err(overrideWarnings(overrides))
    return 0
  },
}

function serviceIdOf({ Kind, ID }: SyncDenialJson, checks: Readonly<Record<string, CheckJson>>): readonly string[] {
  if (Kind === 'node') return []
  return [Kind === 'service' ? ID : (checks[ID]?.ServiceID ?? '')]
}

interface ServiceStatus {
  readonly Status: string
  readonly Reason: string
  /** The status is critical because the service or its node is in maintenance mode. */
  readonly Maintenance?: true
}

const deniedStatus = (denial: SyncDenialJson | undefined): ServiceStatus | undefined =>
  denial && { Status: 'denied', Reason: `requires ${denial.Permission}; fix: ${denial.Fix}` }

/**
 * Returns the worst status among the service's and the node's checks, with the reason if it is not passing. Maintenance
 * outranks critical checks because an operator requested it. A service without checks is passing.
 */
export function serviceStatusOf(id: string, checks: readonly CheckJson[]): ServiceStatus {
  const relevant = checks.filter(check => countsTowardsHealth(check) && [id, ''].includes(check.ServiceID))
  const rank = (check: CheckJson): number => severity.indexOf(check.Status) + (isMaintenance(check) ? 0.5 : 0)
  const [worst] = relevant.toSorted((a, b) => rank(b) - rank(a) || (a.CheckID < b.CheckID ? -1 : 1))
  if (worst === undefined || rank(worst) <= 0) return { Status: 'passing', Reason: '' }
  if (isMaintenance(worst))
    return {
      Status: worst.Status,
      Maintenance: true,
      Reason: `${worst.ServiceID === '' ? 'node maintenance' : 'maintenance'}: ${firstLine(checkText(worst))}`,
    }
  const output = firstLine(checkText(worst))
  return { Status: worst.Status, Reason: output === '' ? worst.Name : `${worst.Name}: ${output}` }
}
