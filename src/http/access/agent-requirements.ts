import type { Settings } from '../../config/index.js'
import type { RequestNeed } from './requirements.js'

interface Named {
  readonly settings: () => Pick<Settings, 'nodeName'>
}

/** Requires agent:read on this agent. */
export const agentRead = ({ settings }: Named): RequestNeed => ({
  resource: 'agent',
  access: 'read',
  name: () => settings().nodeName,
})

/** Requires agent:write on this agent. */
export const agentWrite = ({ settings }: Named): RequestNeed => ({
  resource: 'agent',
  access: 'write',
  name: () => settings().nodeName,
})
