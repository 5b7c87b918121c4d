import { afterInput } from '../async/after-input.js'
import type { Clock } from '../async/clock.js'
import { errorCode, errorMessage } from '../errors.js'
import { dial } from './dial.js'
import type { HostPort } from './host-port.js'

/** Opens and closes a TCP connection. Resolves with the reason if that fails, such as `ECONNREFUSED`. */
export const connectError = (target: HostPort, clock: Clock, timeoutMs: number): Promise<string | undefined> =>
  new Promise(resolve => {
    const finish = (reason: string | undefined): void => {
      timer.cancel()
      hangUp()
      resolve(reason)
    }
    const timer = afterInput(clock, timeoutMs, () => {
      finish(`no connection within ${timeoutMs} ms`)
    })
    const hangUp = dial({ ...target, timeoutMs }, outcome => {
      finish(outcome instanceof Error ? (errorCode(outcome) ?? errorMessage(outcome)) : undefined)
    })
  })
