import { fieldsOf, objectsOf } from '../../lib/data/plain-data.js'
import { printable } from '../../lib/text/printable.js'
import type { ApiClient } from '../api/client.js'
import type { DoctorResult } from './types.js'

/** Longer than a server waits for another one. */
const timeoutMs = 5000

const remedies = {
  running: 'run "muster doctor" on each server that has no leader, and follow the fix for its problem no-leader',
  minority: 'start each server that is down; if one is lost for good, run "muster remove NAME" and replace it',
  // "muster remove" is a write, so it needs a quorum.
  majority:
    'start the servers that are down; if a majority is lost for good, stop one surviving server, create the directory raft in its data directory, write its own Raft address as ["ADDRESS:8300"] to raft/peers.json, and start it',
}

/** Reports the servers that are down. If no server responds, the agent has a problem that says so. */
export async function examineServers(client: ApiClient): Promise<readonly DoctorResult[]> {
  const status = await client
    .get<unknown>('/v1/status/fleet', {}, AbortSignal.timeout(timeoutMs))
    .catch(() => undefined)
  const { Servers, Summary } = fieldsOf(status)
  const { Unhealthy, FailureTolerance } = fieldsOf(Servers)
  // A store that cannot commit is a problem of its server, which has the remedy.
  const unhealthy = objectsOf(Unhealthy).filter(({ Status }) => Status !== 'store-unwritable')
  if (unhealthy.length === 0) return []
  const areAllRunning = unhealthy.every(({ Status }) => Status === 'no-leader')
  const remedy = unhealthy.every(({ Status }) => Status === 'damaged')
    ? 'run "muster doctor" on the damaged server, which prints the steps'
    : remedies[areAllRunning ? 'running' : Number(FailureTolerance) < 0 ? 'majority' : 'minority']
  return [{ topic: 'servers', state: 'warning', message: printable(String(fieldsOf(Summary).Servers)), remedy }]
}
