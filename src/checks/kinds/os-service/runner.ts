import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import { errorCode } from '../../../lib/errors.js'
import { runProcess } from '../../../lib/process/process.js'
import type { CheckResult, PolledKind } from '../../types.js'

/** systemd unit states that lead to `active`. */
const transient = new Set(['activating', 'reloading', 'refreshing', 'maintenance'])

/**
 * Queries systemd for a unit's state: `active` is passing, transitional states are warning, anything else is critical.
 */
export const osService: PolledKind<'os_service'> = {
  type: 'os_service',
  async run(options, { signal, outputMaxSize, secrets }) {
    const command = ['systemctl', 'is-active', '--', options.service]
    const { outcome, output } = await runProcess(command, { signal, outputMaxSize, secrets, timeout: options.timeout })
    switch (outcome.type) {
      case 'exit':
        return resultForState(options.service, output.text().trim())
      case 'signal':
        return critical(`systemctl was ended by signal ${outcome.signal}`)
      case 'no-start':
        return {
          ...critical(`cannot ask systemd about "${options.service}": ${reason(outcome.error)}`),
          bypassThresholds: true,
        }
      case 'timeout':
        return critical(`systemctl did not answer within ${formatDuration(milliseconds(options.timeout))}`)
      case 'aborted':
        return critical('stopped')
    }
  },
}

const critical = (output: string): CheckResult => ({ status: 'critical', output })

const reason = (error: Error): string =>
  errorCode(error) === 'ENOENT' ? 'there is no systemctl in $PATH' : `systemctl does not start: ${error.message}`

function resultForState(service: string, state: string): CheckResult {
  // Anything but a single word is an error from systemctl, such as systemd not running.
  const detail = /^[a-z-]+$/.test(state) ? ` is ${state}` : `: ${state === '' ? 'no answer' : state}`
  const output = `Service "${service}"${detail}`
  return { status: state === 'active' ? 'passing' : transient.has(state) ? 'warning' : 'critical', output }
}
