// Checks muster's systemd units. Every local user can read their status lines, so this needs no token.
import { problemSeverities } from '../../lib/problem.js'
import { systemdOutput } from './system-output.js'
import type { DoctorResult } from './types.js'

/** Checks the instances of muster-template@.service, whose templates the agent does not know. */
export const examineTemplateUnits = (): Promise<readonly DoctorResult[]> =>
  examineUnits('templates', 'muster-template@*.service')

/** Reports the codes of the local agent's problems. */
export const examineAgentUnit = async (): Promise<readonly DoctorResult[]> =>
  (await examineUnits('agent', 'muster.service')).filter(({ state }) => state !== 'good')

async function examineUnits(topic: string, pattern: string): Promise<readonly DoctorResult[]> {
  // Without --all, a pattern does not match stopped units.
  const command = ['systemctl', 'show', '--all', '--property=Id,ActiveState,StatusText,UnitFileState', pattern]
  return (await systemdOutput(command)).split('\n\n').flatMap(properties => unitResult(topic, properties) ?? [])
}

/** @param properties what `systemctl show` prints for one unit */
export function unitResult(topic: string, properties: string): DoctorResult | undefined {
  const [id, state, status = '', fileState = ''] = ['Id', 'ActiveState', 'StatusText', 'UnitFileState'].map(
    name => new RegExp(`^${name}=(.*)$`, 'm').exec(properties)?.[1],
  )
  if (id === undefined) return undefined
  if (state === 'inactive') {
    if (topic !== 'templates' || !fileState.startsWith('enabled')) return undefined
    const message = `${id} is enabled but stopped, so its files are not updated`
    return { topic, state: 'bad', message, remedy: `run "systemctl start ${id}", or disable it` }
  }
  const remedy = `"journalctl -u ${id}" has the cause`
  if (state !== 'active' && state !== 'reloading')
    return { topic, state: 'bad', message: `${id} is not running`, remedy }
  const problems = /^Problems: ([^.]*)/.exec(status)?.[1]
  if (problems === undefined) return { topic, state: 'good', message: `${id} is running` }
  const codes = problems.split(/[ ,]+/)
  const isError = Object.entries(problemSeverities).some(
    ([code, severity]) => severity === 'error' && codes.includes(code),
  )
  return { topic, state: isError ? 'bad' : 'warning', message: `${id} reports ${problems}`, remedy }
}
