import { printable } from '../../lib/text/printable.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { isMaintenanceCheck } from '../../model/catalog/health.js'
import type { ApiClient } from '../api/client.js'
import { getList } from '../../api-client/hidden-results.js'
import { printJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { reportEmpty } from '../output/report-empty.js'

export async function listMaintenance(client: ApiClient, isJson: boolean, io: Io): Promise<void> {
  const { body, hidden } = await getList<Record<string, CheckJson>>(client, '/v1/agent/checks')
  const entries = inMaintenance(Object.values(body))
  if (entries.length === 0) reportEmpty(io, hidden)
  if (isJson) printJson(io, entries)
  else io.out(entries.map(formatEntry).join(''))
}

interface MaintenanceEntry {
  readonly Node: string
  /** '' for node maintenance. */
  readonly ServiceID: string
  readonly Reason: string
}

const inMaintenance = (checks: readonly CheckJson[]): readonly MaintenanceEntry[] =>
  checks
    .filter(({ CheckID: id }) => isMaintenanceCheck(id))
    .map(({ Node, ServiceID, Notes: Reason }) => ({ Node, ServiceID, Reason }))

const formatEntry = ({ Node, ServiceID, Reason }: MaintenanceEntry): string =>
  ServiceID === ''
    ? `Node:\n  Name:   ${printable(Node)}\n  Reason: ${printable(Reason)}\n\n`
    : `Service:\n  ID:     ${printable(ServiceID)}\n  Reason: ${printable(Reason)}\n\n`
