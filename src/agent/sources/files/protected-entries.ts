import { fileAndLine, type Origin } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { NodeEntry, ProtectedEntry } from '../../../model/catalog/node-entry.js'
import type { AgentApi } from '../../api.js'
import { fileKind } from './kind.js'

type DeclaringAgent = Pick<AgentApi, 'settings' | 'services' | 'checks' | 'settingOrigin'>

/** Returns the first entry that a file of this agent declares, unless the agent allows overrides. */
export function findProtected(agent: DeclaringAgent, entries: readonly NodeEntry[]): ProtectedEntry | undefined {
  if (!agent.settings.rejectApiOverrides) return undefined
  for (const [index, entry] of entries.entries()) {
    const at = positionInFile(agent, entry)
    if (at !== undefined) return { index, location: fileAndLine(at) }
  }
  return undefined
}

function positionInFile(agent: DeclaringAgent, { kind, id }: NodeEntry): Origin | undefined {
  if (kind === 'setting') return agent.settingOrigin(id)
  const origin = (kind === 'service' ? agent.services() : agent.checks()).get(id)?.origin
  return origin?.source === fileKind ? origin.at : undefined
}

/**
 * The rejection of a request that would override a file.
 * @param subject for example `the service "web"`
 */
export const overrideError = (subject: string, location: string): MusterError =>
  new MusterError('AGENT_DECLARED', `${subject} is declared at ${location}: change it there`, {
    status: 409,
    hint: 'to take a service out of DNS for a while, use maintenance mode; to let requests override files, add this line to the settings of its agent: reject_api_overrides: false',
  })
