import { LightSignal } from '../async/light-signal.js'
import { withDeadline } from '../async/with-deadline.js'
import { dial } from './dial.js'
import type { HostPort } from './host-port.js'

const timeoutMs = 2000

/** Returns the local address of the first TCP connection that one of the peers accepts, if any does. */
export async function sourceAddress(peers: readonly HostPort[]): Promise<string | undefined> {
  const outcome = await withDeadline<{ readonly address: string | undefined }>(new LightSignal(), timeoutMs, done => {
    const hangUps = peers.map(peer =>
      dial(peer, socket => {
        if (!(socket instanceof Error)) done({ address: socket.localAddress })
      }),
    )
    return () => {
      for (const hangUp of hangUps) hangUp()
    }
  })
  return typeof outcome === 'string' ? undefined : outcome.address
}
