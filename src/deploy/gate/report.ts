import { sameData } from '../../lib/data/plain-data.js'
import type { DeploymentReport, Findings } from '../../fleet/index.js'
import { findingsOf } from './findings.js'
import { allSteps, type GateState } from './state.js'

const noFindings: Findings = { suspects: [], unverified: [] }

/** Returns how far the agent had applied its files at its last observation. */
export function reportOf(state: GateState): DeploymentReport {
  const { loaded, running, checks, areChecksRunning, verifiedAt } = state
  const { now, onDisk, isLeader, templateLag } = state.readings
  const own = areChecksRunning ? findingsOf(checks, 'own') : noFindings
  // An agent that is starting or stopping has no findings, which must not pass as a success.
  const pending = areChecksRunning ? state.pending : allSteps
  return {
    revisions: [...new Set([...onDisk.keys(), ...running.keys()])].map(directory => ({
      directory,
      running: running.get(directory) ?? '',
      onDisk: onDisk.get(directory) ?? '',
    })),
    pending: sameData([...loaded], [...onDisk]) ? pending : ['reload'],
    own,
    external: areChecksRunning && isLeader ? findingsOf(checks, 'external') : undefined,
    revisionAge: verifiedAt === undefined ? undefined : now - verifiedAt,
    templateLag,
  }
}
