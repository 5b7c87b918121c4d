import { connect } from 'node:net'
import { End } from '../async/end-signal.js'
import { withDeadline } from '../async/with-deadline.js'
import { errorCode } from '../errors.js'

/** Long enough for any LAN, in milliseconds. */
const timeoutMs = 500

/** Whether a host accepts or refuses a TCP connection. Either shows that the network carries packets both ways. */
export async function hostResponds(host: string, port: number): Promise<boolean> {
  const outcome = await withDeadline<boolean>(new End(), timeoutMs, done => {
    const socket = connect({ host, port }, () => {
      done(true)
    })
    socket.on('error', error => {
      done(errorCode(error) === 'ECONNREFUSED')
    })
    return () => socket.destroy()
  })
  return outcome === true
}
