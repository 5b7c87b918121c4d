import { MusterError } from '../../lib/errors.js'
import { headers } from './protocol.js'
import { respondUnprocessed } from './respond.js'
import type { Failover } from './types.js'
import type { ServedResponse } from '../../lib/http/messages.js'
import { InFlight } from '../../lib/data/in-flight.js'

/**
 * Sends callers to another server during a failover, that is, while this server cannot reach its store and another one
 * can. When a failover starts, it closes the reads and streams in flight, but never a write.
 */
export class FailoverRedirector {
  readonly #failover: Failover
  readonly #reads = new InFlight<ServedResponse>()

  constructor(failover: Failover) {
    this.#failover = failover
    failover.onActive(() => {
      // Callers repeat a read or a stream on the next server when it is aborted.
      for (const response of this.#reads) response.destroy()
    })
  }

  /** Runs `serve` for a forwarded API request, or during a failover responds that another server should be tried. */
  serveOrRedirect(response: ServedResponse, isWrite: boolean, serve: () => void): void {
    const decide = (isFailoverActive: boolean): void => {
      if (isFailoverActive) respondUnprocessed(response, headers.elsewhere)
      else if (!response.destroyed) {
        if (!isWrite) this.#track(response)
        serve()
      }
    }
    const isFailoverActive = isWrite ? this.#failover.check() : this.#failover.isActive
    if (typeof isFailoverActive === 'boolean') decide(isFailoverActive)
    else void isFailoverActive.then(decide)
  }

  /**
   * For an RPC: rejects it during a failover. A stream that is let through is closed when a failover starts.
   * @throws MusterError CLUSTER_UNREACHABLE, on which a caller tries its next server
   */
  async admitRpc(response: ServedResponse, isStream: boolean): Promise<void> {
    if (await this.#failover.check())
      throw new MusterError('CLUSTER_UNREACHABLE', "this server's etcd is down, is damaged or has no leader", {
        status: 503,
      })
    if (isStream) this.#track(response)
  }

  #track(response: ServedResponse): void {
    if (response.destroyed) return
    const id = this.#reads.add(response)
    response.once('close', () => {
      this.#reads.delete(id)
    })
  }
}
