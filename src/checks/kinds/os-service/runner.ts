import { basename } from 'node:path'
import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import { errorCode } from '../../../lib/errors.js'
import { platform } from '../../../lib/platform/index.js'
import { runProcess } from '../../../lib/process/process.js'
import type { PolledKind } from '../../types.js'
import { critical } from '../../results.js'

/** launchd describes a job in several kilobytes, and begins with its state. */
const maxResponseBytes = 256 * 1024

/** Queries the platform's service manager: running is passing, starting is warning, anything else is critical. */
export const osService: PolledKind<'os_service'> = {
  type: 'os_service',
  async run({ service, timeout }, { signal, outputMaxSize, secrets }) {
    const { serviceManager: manager } = platform
    const command = manager.query(service)
    const program = basename(command[0] ?? '')
    const { outcome, output } = await runProcess(command, { signal, outputMaxSize: maxResponseBytes, secrets, timeout })
    switch (outcome.type) {
      case 'exit': {
        const response = output.text().trim()
        const parsed = manager.parse(response)
        return parsed === undefined
          ? critical(`Service "${service}": ${response === '' ? 'no answer' : response.slice(-outputMaxSize)}`)
          : { status: parsed.status, output: `Service "${service}" is ${parsed.state}` }
      }
      case 'signal':
        return critical(`${program} was ended by signal ${outcome.signal}`)
      case 'no-start':
        return critical(`cannot ask ${manager.name} about "${service}": ${reason(program, outcome.error)}`)
      case 'timeout':
        return critical(`${program} did not answer within ${formatDuration(milliseconds(timeout))}`)
      case 'aborted':
        return critical('stopped')
    }
  },
}

const reason = (program: string, error: Error): string =>
  errorCode(error) === 'ENOENT' ? `there is no ${program} in $PATH` : `${program} does not start: ${error.message}`
