import { LightSignal } from '../async/light-signal.js'
import { withDeadline } from '../async/with-deadline.js'
import { errorCode } from '../errors.js'
import { dial } from './dial.js'

/** Long enough for any LAN, in milliseconds. */
const timeoutMs = 500

/** Opens a TCP connection, and closes it at once. Resolves to undefined after a timeout or any other error. */
async function tryConnection(host: string, port: number): Promise<'accepted' | 'refused' | undefined> {
  const outcome = await withDeadline<string>(new LightSignal(), timeoutMs, done =>
    dial({ host, port }, dialed => {
      done(dialed instanceof Error ? (errorCode(dialed) ?? '') : 'accepted')
    }),
  )
  if (outcome === 'ECONNREFUSED') return 'refused'
  return outcome === 'accepted' ? outcome : undefined
}

/** Whether a host accepts or refuses a TCP connection. Either shows that the network carries packets both ways. */
export const hostResponds = async (host: string, port: number): Promise<boolean> =>
  (await tryConnection(host, port)) !== undefined

/** Whether a host refuses a TCP connection, as it does if no program listens on the port. */
export const isClosedPort = async (host: string, port: number): Promise<boolean> =>
  (await tryConnection(host, port)) === 'refused'
