// Servers that could have the port of an agent.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import type { Test } from 'tap'

export async function listen(t: Test, server: net.Server): Promise<number> {
  const sockets: net.Socket[] = []
  server.on('connection', socket => sockets.push(socket.on('error', () => undefined)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  return (server.address() as net.AddressInfo).port
}

export const always = (status: number, body: string, headers = {}) =>
  http.createServer((_, response) => response.writeHead(status, headers).end(body))

export const programs: Readonly<Record<string, () => net.Server>> = {
  'a page': () => always(200, '<html>shop</html>', { 'Content-Type': 'text/html' }),
  'an object': () => always(200, '{}'),
  'an array': () => always(200, '[]'),
  'null': () => always(200, 'null'),
  'true': () => always(200, 'true'),
  'a string': () => always(200, '"ok"'),
  'an empty body': () => always(200, ''),
  'status 204': () => always(204, ''),
  'status 404': () => always(404, '<html>not found</html>'),
  'a redirect': () => always(302, '', { Location: '/login' }),
  'status 403': () => always(403, '{}'),
  'status 500': () => always(500, 'null'),
  'another protocol': () => net.createServer(socket => socket.resume().end('SSH-2.0-OpenSSH_9.2\r\n')),
}

/** A proxy in front of an agent also sends error statuses, so those are shown as they are. */
export const expectedMessage = (program: string): RegExp =>
  /^status (403|500)$/.test(program) ? /./ : /is not a muster or Consul agent/
