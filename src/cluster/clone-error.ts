import { errorCode, MusterError } from '../lib/errors.js'
import { sameName } from '../lib/text/same-name.js'
import { cloneRemedy } from '../model/catalog/same-agent.js'
import type { AgentInfo } from './types.js'

/** The codes for a node ID that is certainly another agent's. `renamed`: that agent also has another name. */
export const cloneCodes = { renamed: 'CLUSTER_ID_CLONED', sameName: 'CLUSTER_ID_TAKEN' } as const

export const isCloneError = (error: unknown): boolean =>
  errorCode(error) === cloneCodes.renamed || errorCode(error) === cloneCodes.sameName

/** Whether a heartbeat was rejected because its node ID is, or may be, that of another running agent. */
export const isIdConflict = (error: unknown): error is MusterError =>
  error instanceof MusterError && (isCloneError(error) || error.code === 'CLUSTER_ID_IN_USE')

/** The error for an agent whose original has responded at its own address. */
export function cloneError(clone: Pick<AgentInfo, 'name'>, { id, name, address }: AgentInfo): MusterError {
  const hasSameName = sameName(clone.name, name)
  return new MusterError(
    hasSameName ? cloneCodes.sameName : cloneCodes.renamed,
    `Node id ${id} belongs to ${name}, which is running at ${address}`,
    {
      status: 409,
      hint: `this machine is a clone: ${cloneRemedy}`,
    },
  )
}
