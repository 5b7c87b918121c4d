import { LightSignal } from '../async/light-signal.js'
import { withDeadline } from '../async/with-deadline.js'
import { errorCode } from '../errors.js'
import { dial } from './dial.js'

/** Long enough for any LAN, in milliseconds. */
const timeoutMs = 500

/** Whether a host accepts or refuses a TCP connection. Either shows that the network carries packets both ways. */
export async function hostResponds(host: string, port: number): Promise<boolean> {
  const outcome = await withDeadline<boolean>(new LightSignal(), timeoutMs, done =>
    dial({ host, port }, dialed => {
      done(!(dialed instanceof Error) || errorCode(dialed) === 'ECONNREFUSED')
    }),
  )
  return outcome === true
}
