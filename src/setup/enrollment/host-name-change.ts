import type { JoinFailure } from '../../cluster/index.js'
import type { Settings } from '../../config/index.js'
import { errorMessage } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { sameName } from '../../lib/text/same-name.js'
import { readEnrollment, updateEnrollment } from './enrollment-file.js'

/*
 * An enrolled machine with a new host name was either renamed or cloned. With `join_token_file`, it first tries to
 * enroll under the new name. If that fails, it runs with its previous enrollment and continues to try. It gives up the
 * previous enrollment if the servers report that the original machine is running.
 */

interface RenameDeps {
  readonly settings: Settings
  readonly log: Logger
  /** Restarts the agent within the process. */
  readonly restart: () => void
}

const hasOtherHostName = ({ enrollment, hostName, nodeName }: Settings): boolean =>
  enrollment === 'done' && hostName !== '' && !sameName(hostName, nodeName)

/** Returns the name under which an agent that runs with its previous enrollment still has to enroll. */
export const newName = (settings: Settings): string | undefined =>
  hasOtherHostName(settings) && !settings.server && settings.joinTokenFile !== '' ? settings.hostName : undefined

/** Restarts an agent that has failed to enroll under its new host name with its previous enrollment, if it has one. */
export function returnToEnrollment(deps: RenameDeps): boolean {
  const { enrollment: state, hostName, dataDir } = deps.settings
  return updateAndRestart(deps, () => {
    const enrollment = state === 'pending' && hostName !== '' ? readEnrollment(dataDir) : undefined
    const isUsable = enrollment !== undefined && enrollment.isCopy !== true && enrollment.retainedFor !== hostName
    return isUsable ? { retainedFor: hostName } : undefined
  })
}

/** Returns what to do when the servers report a running agent with this one's name and node ID. */
export function giveUpCopiedEnrollment(deps: RenameDeps): (reason: string) => void {
  const { settings, log } = deps
  let isDone = !hasOtherHostName(settings)
  return reason => {
    // If the enrollment was made from this address, this machine is the original and retains it. The other agent is
    // then a clone that took over the node while this machine was off.
    if (isDone || readEnrollment(settings.dataDir)?.address === settings.advertiseAddr) return
    const names = { node: settings.nodeName, host: settings.hostName }
    log.child('cluster').warn('this machine is a clone; giving up the enrollment of its original', { ...names, reason })
    isDone = updateAndRestart(deps, () => ({ isCopy: true }))
  }
}

function updateAndRestart(
  { settings, restart, log }: RenameDeps,
  change: () => Parameters<typeof updateEnrollment>[1] | undefined,
): boolean {
  try {
    const fields = change()
    if (fields === undefined) return false
    updateEnrollment(settings.dataDir, fields)
  } catch (error) {
    log.child('cluster').error('failed to update the enrollment', { error: errorMessage(error) })
    return false
  }
  restart()
  return true
}

export const renameProblem = ({ nodeName, hostName }: Settings, failure: JoinFailure & { since: number }): Problem => ({
  code: 'node-name-retained',
  subject: nodeName,
  cause: `the host name is now ${hostName}, but the agent still runs as ${nodeName}, because it cannot enroll again: ${failure.reason}`,
  remedy: `to retain the name, set node_name to "${nodeName}" and restart the agent; to change it, write a join token that allows ${hostName} to the join_token_file`,
  since: failure.since,
})
