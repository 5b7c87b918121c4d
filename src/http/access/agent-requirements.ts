import type { Settings } from '../../config/index.js'
import type { RequestRequirement } from './requirements.js'

interface NodeNameSource {
  readonly settings: () => Pick<Settings, 'nodeName'>
}

/** Requires agent:read on this agent. */
export const agentRead = ({ settings }: NodeNameSource): RequestRequirement => ({
  resource: 'agent',
  access: 'read',
  name: () => settings().nodeName,
})

/** Requires agent:write on this agent. */
export const agentWrite = ({ settings }: NodeNameSource): RequestRequirement => ({
  resource: 'agent',
  access: 'write',
  name: () => settings().nodeName,
})
