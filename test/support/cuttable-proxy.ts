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
  mend(): void
  stall(): void
  flow(): void
}

export async function cuttableProxy(
  t: Test,
  to: { readonly host: string; readonly port: number },
): Promise<CuttableProxy> {
  const open = new Set<net.Socket>()
  const answering = new Set<{ readonly from: net.Socket; readonly to: net.Socket }>()
  let whole = true
  let flows = true
  const server = net.createServer(socket => {
    if (!whole) {
      socket.destroy()
      return
    }
    const onward = net.connect(to)
    const answers = { from: onward, to: socket }
    answering.add(answers)
    onward.on('close', () => {
      answering.delete(answers)
    })
    for (const [side, other] of [
      [socket, onward],
      [onward, socket],
    ] as const) {
      open.add(side)
      if (side === socket || flows) side.pipe(other)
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
    whole = false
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
    mend: () => {
      whole = true
    },
    stall: () => {
      flows = false
      for (const { from, to } of answering) from.unpipe(to)
    },
    flow: () => {
      flows = true
      for (const { from, to } of answering) from.pipe(to)
    },
  }
}
