import type { Http2Server } from 'node:http2'
import { connect, type AddressInfo, type Server } from 'node:net'
import type { Test } from 'tap'

/** Listens on a free port and resolves with it. The teardown destroys all connections and closes the server. */
export async function listening(t: Test, server: Server | Http2Server, host = '127.0.0.1'): Promise<number> {
  const sockets = new Set<{ destroy(): unknown }>()
  server.on('connection', (socket: { destroy(): unknown }) => {
    sockets.add(socket)
  })
  await new Promise<void>(resolve => {
    server.listen(0, host, resolve)
  })
  t.teardown(
    () =>
      new Promise(resolve => {
        for (const socket of sockets) socket.destroy()
        server.close(resolve)
      }),
  )
  return (server.address() as AddressInfo).port
}

/** Whether the port accepts connections. While it does not, an HTTP request would cost ten times as much. */
export const isListening = (host: string, port: number): Promise<boolean> =>
  new Promise(resolve => {
    const socket = connect({ host, port, timeout: 2000 })
    const settle = (listens: boolean) => () => {
      socket.destroy()
      resolve(listens)
    }
    socket.once('connect', settle(true)).once('error', settle(false)).once('timeout', settle(false))
  })
