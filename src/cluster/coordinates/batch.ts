import {
  authorizeNodeWrite,
  updateCoordinates,
  type CatalogReads,
  type CatalogWrites,
  type CoordinateUpdate,
} from '../../catalog/index.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { readCoordinate } from '../../model/catalog/coordinate.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { maxNodeBytes } from '../../model/catalog/name-limits.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { anything } from '../../lib/json/decoders.js'
import { RpcMethod, type RpcServer } from '../rpc/index.js'

/** The RPC that an agent uses to send its coordinate to a server. */
export const updateMethod = new RpcMethod('coordinate/update', readUpdate, anything)

export interface CoordinateBatchOptions {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  readonly server: RpcServer
  readonly clock: Clock
  readonly log: Logger
}

export interface CoordinateBatch {
  add(update: CoordinateUpdate): void
  close(): void
}

/**
 * As in Consul, at most five writes of 128 coordinates every 5 s. Excess updates are dropped until the agent's next
 * report.
 */
const periodMs = 5000
const perWrite = 128
const maxPending = 5 * perWrite

/**
 * Collects the network coordinates that agents report to this server and writes them in batches, to keep the load on
 * the store low.
 */
export function createCoordinateBatch({ catalog, server, clock, log }: CoordinateBatchOptions): CoordinateBatch {
  let pending = new Map<string, CoordinateUpdate>()
  let timer: Timer | undefined
  let dropped = 0
  let closed = false

  const write = async (): Promise<void> => {
    const updates = [...pending.values()]
    pending = new Map()
    if (dropped > 0) log.warn('too many coordinate updates; dropped some', { dropped })
    dropped = 0
    try {
      for (let from = 0; from < updates.length && !closed; from += perWrite)
        await catalog.execute(updateCoordinates(updates.slice(from, from + perWrite)))
    } catch (error) {
      log.debug('failed to write coordinates', { error: errorMessage(error) })
    }
  }
  const schedule = (): void => {
    timer ??= clock.after(periodMs, () => {
      void write().finally(() => {
        timer = undefined
        if (pending.size > 0 && !closed) schedule()
      })
    })
  }
  const add = (update: CoordinateUpdate): void => {
    if (closed) return
    const name = update.node.toLowerCase()
    if (pending.size >= maxPending && !pending.has(name)) {
      dropped++
      return
    }
    pending.set(name, update)
    schedule()
  }
  updateMethod.handle(
    server,
    {
      from: 'agents',
      requires: { checkedByHandler: 'node:write, by the name of the node as it is registered' },
      filtersBy: 'nothing',
      bodyLimit: 16 * 1024,
    },
    async (update, { authorize }) => {
      authorizeNodeWrite(await authorize(), catalog, update.node)
      add(update)
    },
  )
  return {
    add,
    close: () => {
      closed = true
      timer?.cancel()
    },
  }
}

/** @throws MusterError COORDINATE_INVALID */
function readUpdate(body: unknown): CoordinateUpdate {
  const { node, coordinate } = fieldsOf(body)
  const read = readCoordinate(coordinate)
  if (typeof node !== 'string' || node === '' || Buffer.byteLength(node) > maxNodeBytes)
    throw new MusterError('COORDINATE_INVALID', 'the coordinate update has no valid node name', { status: 400 })
  if (read === undefined)
    throw new MusterError('COORDINATE_INVALID', `the coordinate of ${node} is invalid`, { status: 400 })
  return { node, coordinate: read }
}
