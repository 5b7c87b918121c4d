import type { Destination } from './destinations.js'

/**
 * - `NO_INSTANCE`: the service has no instance to try.
 * - `NOT_SENT`: no instance has accepted a connection, so the request has had no effect.
 * - `MAYBE_SENT`: an instance may have received the request, and has not responded.
 */
export type ServiceErrorCode = 'NO_INSTANCE' | 'NOT_SENT' | 'MAYBE_SENT'

/** A request or a connection has found no instance that responds. The message never has the URL's path or query. */
export class ServiceError extends Error {
  override readonly name = 'ServiceError'
  readonly code: ServiceErrorCode
  /** The last instance that may have received the request, or else the last one that was tried. */
  readonly instance: Pick<Destination, 'id' | 'node' | 'address' | 'port'> | undefined

  constructor(message: string, options: ErrorOptions & Partial<Pick<ServiceError, 'code' | 'instance'>> = {}) {
    super(message, options)
    this.code = options.code ?? 'NO_INSTANCE'
    this.instance = options.instance
  }
}
