import net from 'node:net'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'

/**
 * A TCP proxy for connection failures. `cut` closes all connections and drops new ones until `restore`. `stall` holds
 * back the upstream's data until `resume`.
 */
export interface CuttableProxy {
  readonly port: number
  cut(): void
  restore(): void
  stall(): void
  resume(): void
}

export async function cuttableProxy(
  t: Test,
  to: { readonly host: string; readonly port: number },
): Promise<CuttableProxy> {
  const open = new Set<net.Socket>()
  const responsePipes = new Set<{ readonly from: net.Socket; readonly to: net.Socket }>()
  let isUp = true
  let isFlowing = true
  const server = net.createServer(socket => {
    if (!isUp) {
      socket.destroy()
      return
    }
    const upstream = net.connect(to)
    const responsePipe = { from: upstream, to: socket }
    responsePipes.add(responsePipe)
    upstream.on('close', () => {
      responsePipes.delete(responsePipe)
    })
    for (const [side, other] of [
      [socket, upstream],
      [upstream, socket],
    ] as const) {
      open.add(side)
      if (side === socket || isFlowing) side.pipe(other)
      side.on('error', () => {
        other.destroy()
      })
      side.on('close', () => {
        open.delete(side)
        other.destroy()
      })
    }
  })
  const cut = (): void => {
    isUp = false
    for (const socket of open) socket.destroy()
  }
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  t.teardown(() => {
    cut()
    return new Promise<void>(resolve => {
      server.close(() => {
        resolve()
      })
    })
  })
  return {
    port: (server.address() as AddressInfo).port,
    cut,
    restore: () => {
      isUp = true
    },
    stall: () => {
      isFlowing = false
      for (const { from, to } of responsePipes) from.unpipe(to)
    },
    resume: () => {
      isFlowing = true
      for (const { from, to } of responsePipes) from.pipe(to)
    },
  }
}
