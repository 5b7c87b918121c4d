import { randomInt } from 'node:crypto'
import { coordinateUpdateMethod } from '../../src/cluster/index.js'
import { startCoordinate } from '../../src/model/catalog/coordinate.js'
import { securedRpcClient } from '../support/secured.js'
import { agentName, agentToken } from './fleet-messages.js'

/**
 * Sends the servers network coordinates at the highest rate at which `agents` would. The simulated agents do not
 * measure their own, because their pings to each other would saturate the machine. Returns a function that stops it.
 */
export function reportCoordinates(agents: ReadonlySet<number>, servers: readonly string[]): () => void {
  const rpc = securedRpcClient()
  const timer = setInterval(() => {
    const numbers = [...agents]
    for (let sent = 0; sent < Math.min(64, numbers.length / 15); sent++) {
      const number = numbers[randomInt(numbers.length)] ?? 0
      const update = {
        node: agentName(number),
        coordinate: { ...startCoordinate, vec: startCoordinate.vec.map(() => Math.random() / 1000) },
      }
      // Servers are killed on purpose.
      rpc
        .call(`${servers[sent % servers.length] ?? ''}:8301`, coordinateUpdateMethod.name, update, {
          token: agentToken(number),
        })
        .catch(() => undefined)
    }
  }, 1000)
  return () => {
    clearInterval(timer)
    rpc.close()
  }
}
