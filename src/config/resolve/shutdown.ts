import { maxAbsenceMs } from '../../model/catalog/health.js'
import type { SettingsReader } from './settings-reader.js'
import type { Mode } from '../mode.js'

/** Resolves what happens to the node when a signal stops its agent. */
export function resolveShutdown(reader: SettingsReader, { server, hasNoRole }: Pick<Mode, 'server' | 'hasNoRole'>) {
  const restartGrace = reader.duration('restart_grace')
  if (restartGrace > maxAbsenceMs)
    reader.report('restart_grace', {
      code: 'bad-duration',
      message: `"restart_grace" must be at most ${maxAbsenceMs / 60_000}m, found "${reader.text('restart_grace')}"`,
      hint: 'DNS lists the services of a dead machine for this long; the default is "30s"',
    })
  const leaveAfterRestartGrace = reader.flag('leave_after_restart_grace')
  if (leaveAfterRestartGrace && server && !hasNoRole)
    reader.report('leave_after_restart_grace', {
      severity: 'warning',
      code: 'ignored-key',
      message: '"leave_after_restart_grace" is ignored: a server leaves only on request',
      hint: 'set it on client agents only',
    })
  const flagOr = (key: string, byDefault: boolean): boolean =>
    reader.written(key) === undefined ? byDefault : reader.flag(key)
  return {
    leaveOnTerminate: flagOr('leave_on_terminate', !server),
    skipLeaveOnInterrupt: flagOr('skip_leave_on_interrupt', server),
    restartGrace,
    leaveAfterRestartGrace,
  }
}
