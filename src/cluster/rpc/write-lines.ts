import { encodeError } from './protocol.js'
import type { RpcCaller, RpcStreamHandler } from './types.js'
import type { ServedResponse } from '../../lib/http/messages.js'

/** Interval of the empty keepalive lines, in milliseconds. */
const keepaliveMs = 5000

/**
 * Runs the handler of a streaming RPC and writes one line of JSON per value, with empty lines as keepalives. An error
 * before the first line is thrown; a later one ends the stream with a line that starts with `!`.
 */
export async function writeLines(
  response: ServedResponse,
  handler: RpcStreamHandler,
  body: unknown,
  caller: RpcCaller,
): Promise<void> {
  const keepaliveTimer = setInterval(() => {
    if (response.headersSent && !response.writableNeedDrain) response.write('\n')
  }, keepaliveMs)
  try {
    const sendLine = (line: string | Uint8Array): boolean => {
      if (response.destroyed) return true
      if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' })
      return response.write(line)
    }
    await handler(body, caller, {
      send: value => sendLine(`${JSON.stringify(value)}\n`),
      sendLine,
      drained: () =>
        new Promise(resolve => {
          if (!response.writableNeedDrain || caller.aborted.aborted) {
            resolve()
            return
          }
          const done = (): void => {
            response.off('drain', done)
            caller.aborted.removeEventListener('abort', done)
            resolve()
          }
          response.once('drain', done)
          caller.aborted.addEventListener('abort', done)
        }),
    })
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'application/x-ndjson' })
    response.end()
  } catch (error) {
    if (!response.headersSent) throw error
    response.end(`!${encodeError(error).json}\n`)
  } finally {
    clearInterval(keepaliveTimer)
  }
}
