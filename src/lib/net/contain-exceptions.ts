import type { EventEmitter } from 'node:events'
import { IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import { errorMessage } from '../errors.js'

/**
 * Keeps an exception in a listener of a server, or of one of its connections, from ending the process. Closes the
 * affected connection and reports the error. This includes `error` events without a listener, such as a failed accept.
 */
export function containExceptions(emitter: EventEmitter, report: (error: string) => void): void {
  const emit = emitter.emit.bind(emitter)
  emitter.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if ((event === 'connection' || event === 'secureConnection') && args[0] instanceof Socket)
      containExceptions(args[0], report)
    try {
      return emit(event, ...args)
    } catch (error) {
      for (const one of [emitter, ...args]) {
        if (one instanceof Socket) one.destroy()
        else if (one instanceof IncomingMessage) one.socket.destroy()
      }
      report(errorMessage(error))
      return true
    }
  }
}
