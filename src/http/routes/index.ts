import type { RouteDeps } from '../deps.js'
import type { Route } from '../route.js'
import { aclRoutes } from './acl/index.js'
import { agentCheckReportRoutes } from './agent/check-reports.js'
import { agentCheckHistoryRoutes } from './agent/check-history.js'
import { agentConfigRoutes } from './agent/config.js'
import { agentControlRoutes } from './agent/control.js'
import { agentEnrollRoutes } from './agent/enroll.js'
import { endMaintenanceRoutes } from './agent/end-maintenance.js'
import { agentHealthRoutes } from './agent/health.js'
import { agentInitRoutes } from './agent/init.js'
import { agentMetricsRoutes } from './agent/metrics.js'
import { agentMonitorRoutes } from './agent/monitor.js'
import { agentExportRoutes } from './agent/export.js'
import { agentAdvisoryCheckRoutes } from './agent/advisory-checks.js'
import { agentOverrideRoutes } from './agent/overrides.js'
import { agentProblemRoutes } from './agent/problems.js'
import { agentSelfRoutes } from './agent/self.js'
import { agentServicesRoutes } from './agent/services.js'
import { agentStreamRoutes } from './agent/stream.js'
import { agentDnsRoutes } from './agent/dns.js'
import { agentSourcesRoutes } from './agent/sources.js'
import { agentSyncRoutes } from './agent/sync.js'
import { agentTemplateRoutes } from './agent/templates.js'
import { localCredentialRoutes } from './agent/local-credential.js'
import { catalogRoutes } from './catalog.js'
import { catalogWriteRoutes } from './catalog-writes.js'
import { changeRoutes } from './changes.js'
import { coordinateRoutes } from './coordinate.js'
import { declaredRoutes } from './declared.js'
import { eventRoutes } from './event.js'
import { fleetStatusRoutes } from './fleet-status.js'
import { healthRoutes } from './health.js'
import { internalUiRoutes } from './internal-ui.js'
import { kvRoutes } from './kv.js'
import { manifestRoutes } from './manifest.js'
import { operatorAutopilotRoutes } from './operator/autopilot.js'
import { operatorKeyringRoutes } from './operator/keyring.js'
import { operatorMachineRoutes } from './operator/machines.js'
import { operatorImportRoutes } from './operator/imports.js'
import { operatorMirrorRoutes } from './operator/mirror.js'
import { operatorRaftRoutes } from './operator/raft.js'
import { profileRoutes } from './profile.js'
import { operatorUsageRoutes } from './operator/usage.js'
import { queryRoutes } from './query.js'
import { rootRoutes } from './root.js'
import { sessionRoutes } from './session.js'
import { snapshotRoutes } from './snapshot.js'
import { statusRoutes } from './status.js'
import { txnRoutes } from './txn.js'

/** All areas of the API. To add one, create a file in this directory and list it here. */
const areas: readonly ((deps: RouteDeps) => readonly Route[])[] = [
  agentSelfRoutes,
  agentServicesRoutes,
  agentCheckReportRoutes,
  agentCheckHistoryRoutes,
  agentProblemRoutes,
  agentSyncRoutes,
  agentOverrideRoutes,
  agentAdvisoryCheckRoutes,
  agentExportRoutes,
  agentSourcesRoutes,
  agentDnsRoutes,
  endMaintenanceRoutes,
  agentHealthRoutes,
  agentControlRoutes,
  agentEnrollRoutes,
  agentInitRoutes,
  agentConfigRoutes,
  agentMonitorRoutes,
  agentMetricsRoutes,
  agentStreamRoutes,
  agentTemplateRoutes,
  localCredentialRoutes,
  catalogRoutes,
  catalogWriteRoutes,
  changeRoutes,
  coordinateRoutes,
  eventRoutes,
  healthRoutes,
  kvRoutes,
  sessionRoutes,
  txnRoutes,
  queryRoutes,
  declaredRoutes,
  statusRoutes,
  fleetStatusRoutes,
  manifestRoutes,
  snapshotRoutes,
  operatorRaftRoutes,
  operatorAutopilotRoutes,
  operatorKeyringRoutes,
  operatorMachineRoutes,
  operatorMirrorRoutes,
  operatorImportRoutes,
  operatorUsageRoutes,
  internalUiRoutes,
  aclRoutes,
  profileRoutes,
  rootRoutes,
]

export const allRoutes = (deps: RouteDeps): readonly Route[] => areas.flatMap(routesOf => routesOf(deps))
