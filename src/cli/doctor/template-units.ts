import { runProcess } from '../../lib/process/process.js'
import type { DoctorResult } from './types.js'

/** Checks the instances of muster-template@.service, whose templates the agent does not know. */
export async function examineTemplateUnits(): Promise<readonly DoctorResult[]> {
  const limits = { signal: new AbortController().signal, timeout: 5000, outputMaxSize: 100_000 }
  const command = ['systemctl', 'show', '--property=Id,ActiveState,StatusText', 'muster-template@*.service']
  const { output } = await runProcess(command, limits)
  return output
    .text()
    .split('\n\n')
    .flatMap((unit): readonly DoctorResult[] => {
      const [id, state, status = ''] = ['Id', 'ActiveState', 'StatusText'].map(
        name => new RegExp(`^${name}=(.*)$`, 'm').exec(unit)?.[1],
      )
      if (id === undefined || state === 'inactive') return []
      const isRunning = state === 'active' || state === 'reloading'
      const problems = /^Problems: ([^.]*)/.exec(status)?.[1]
      if (isRunning && problems === undefined) return [{ topic: 'templates', state: 'good', found: `${id} is running` }]
      return [
        {
          topic: 'templates',
          state: isRunning && problems === 'template-waiting' ? 'warning' : 'bad',
          found: isRunning ? `${id} reports ${problems}` : `${id} is not running`,
          remedy: `"journalctl -u ${id}" has the cause`,
        },
      ]
    })
}
