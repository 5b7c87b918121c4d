import http from 'node:http'
import type { Test } from 'tap'
import { bodyAfter, EventReader, type ResponseEvent } from '../../../src/ui/live/events.js'
import type { Served } from './serve.js'

/** Opens `/v1/agent/stream` as the web page does. `bodies`: the current response to each request. */
export function openStream(
  t: Test,
  { port }: Served,
  watches: readonly string[],
  headers: http.OutgoingHttpHeaders = {},
) {
  const events: ResponseEvent[] = []
  const bodies: string[] = []
  const stream = { events, bodies, hasEnded: false, close: (): void => void request.destroy() }
  const reader = new EventReader()
  const query = watches.map(path => `watch=${encodeURIComponent(path)}`).join('&')
  const request = http.get({ port, path: `/v1/agent/stream?patch&${query}`, headers, agent: false }, response => {
    response.on('end', () => (stream.hasEnded = true))
    response.setEncoding('utf8').on('data', (piece: string) => {
      for (const event of reader.read(piece)) {
        events.push(event)
        bodies[event.watch] = bodyAfter(bodies[event.watch] ?? '', event)
      }
    })
  })
  request.on('error', () => undefined)
  t.teardown(stream.close)
  return stream
}
