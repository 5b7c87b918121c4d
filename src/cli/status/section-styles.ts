import type { FleetStatus } from '../../model/fleet-status.js'
import type { Style } from '../output/style.js'

type Section = 'Revision' | 'Servers' | 'Agents' | 'Files' | 'Problems' | 'Services'

/**
 * Returns the color of each section's summary: red for a failure, yellow for a warning or for what is unknown, and
 * green for what is known to be fine. `Services` applies only if no service is affected.
 */
export function sectionStyles(status: FleetStatus): Readonly<Record<Section, Style | undefined>> {
  const { Servers, Agents, Unmet, Problems, Services } = status
  const isAnyUnknown = Agents.Unknown.length > 0 || Agents.Reporting === 0
  const hasQuorum = Servers.FailureTolerance >= 0
  const hasOtherError = Problems.some(({ AffectsFiles, Severity }) => !AffectsFiles && Severity === 'error')
  return {
    Revision: Unmet.some(({ Code }) => Code === 'revision') ? 'red' : undefined,
    Servers: Servers.Unhealthy.length > 0 || !hasQuorum ? 'red' : 'green',
    Agents: verdict(Agents.Failed > 0, isAnyUnknown),
    Files: verdict(Agents.Differing > 0, isAnyUnknown),
    Problems: hasOtherError ? 'red' : 'yellow',
    Services: Services.Total === 0 ? undefined : verdict(false, !hasQuorum),
  }
}

function verdict(isFailing: boolean, isUnknown: boolean): Style {
  if (isFailing) return 'red'
  return isUnknown ? 'yellow' : 'green'
}
