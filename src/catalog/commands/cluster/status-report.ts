import { serfHealthCheckId } from '../../../model/catalog/health.js'
import type { ReportedCheck, StatusReport } from '../../../model/catalog/status-report.js'
import type { CatalogCommand } from '../../api.js'
import { withoutRevisions } from '../../fields.js'
import { aliveKey, assertId } from '../../keys.js'
import { drafted, type CatalogDraft } from '../draft.js'
import { isServerService } from '../../server-service.js'

const output = 'Reported in response to a probe; the agent is not in contact with a server'

/**
 * Applies the report of a member that sends no heartbeats. No token authorizes it, so it registers no service, and
 * only those checks that are critical, such as a maintenance marker. Does nothing once the member is back, since its
 * sync is newer.
 * @param now Unix milliseconds
 */
export const applyStatusReport = (id: string, { checks, services }: StatusReport, now: number): CatalogCommand<void> =>
  drafted((draft, state) => {
    const node = draft.nodeWithId(id)?.node
    if (node === undefined || state.livenessMarkers.get(id) !== undefined) return
    draft.requireUnchanged(aliveKey(id), undefined)
    draft.requireNode(node)
    for (const check of checks) putStatus(draft, node, check, now)
    if (services === undefined) return
    const checkIds = new Set([serfHealthCheckId, ...checks.map(([checkId]) => checkId)])
    for (const check of state.checks.ofNode(node)) if (!checkIds.has(check.id)) draft.deleteCheck(check)
    const serviceIds = new Set(services)
    for (const service of state.services.ofNode(node))
      if (!serviceIds.has(service.id) && !isServerService(service)) draft.deleteService(service)
  })

function putStatus(draft: CatalogDraft, node: string, [id, serviceId, status]: ReportedCheck, since: number): void {
  const { checks, services } = draft.state
  const stored = checks.get(node, id)
  if (id === serfHealthCheckId || stored?.status === status) return
  if (stored !== undefined) {
    draft.requireCheckUnchanged(stored)
    draft.putCheck({ ...withoutRevisions(stored), status, output, since })
  } else if (status === 'critical' && (serviceId === '' || services.get(node, serviceId) !== undefined)) {
    assertId('check id', id)
    draft.putCheck({ node, id, name: id, serviceId, status, output, since, notes: '', type: '', definition: {} })
  }
}
