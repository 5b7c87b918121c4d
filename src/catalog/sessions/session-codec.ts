import { milliseconds } from '../../lib/time/duration.js'
import type { StoreEntry } from '../../store/index.js'
import { bytes, list, number, parse, revisionsOf, text } from '../fields.js'
import type { Session, SessionData } from './types.js'

export function encodeSession(data: SessionData): Uint8Array {
  const { id, name, node, lockDelay, behavior, ttl, nodeChecks, serviceChecks, checks } = data
  return bytes({ id, name, node, lockDelay, behavior, ttl, nodeChecks, serviceChecks, checks })
}

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeSession(entry: StoreEntry): Session {
  const fields = parse(entry)
  return {
    id: text(fields.id),
    name: text(fields.name),
    node: text(fields.node),
    lockDelay: milliseconds(number(fields.lockDelay, 0)),
    behavior: fields.behavior === 'delete' ? 'delete' : 'release',
    ttl: text(fields.ttl),
    nodeChecks: list(fields.nodeChecks),
    serviceChecks: list(fields.serviceChecks),
    checks: list(fields.checks),
    ...revisionsOf(entry),
  }
}
