import { Catalog } from '../../catalog/index.js'
import {
  QuorumMonitor,
  serverReadiness,
  serverLostContact,
  type ServerReadinessInput,
  type ReadinessSource,
} from '../../cluster/index.js'
import { errorMessage, type MusterError } from '../../lib/errors.js'
import type { Store, WriteQuota } from '../../store/index.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { readinessProblems } from '../problems/server-problems.js'
import type { RoleDeps } from './role.js'

/** Opens the catalog of a server that shares its store with other servers. */
export function openSharedCatalog(
  { settings, clock, log, closers }: RoleDeps,
  store: Promise<Store>,
  quota?: WriteQuota,
): Catalog {
  const dedupLog = new DeduplicatingLog(log, clock)
  const catalog = Catalog.openDeferred({
    store,
    quota,
    clock,
    onUnreadable: logUnreadableEntry(log),
    holdTimeout: settings.cluster.rpcHoldTimeout,
    onLoadFailure: error => {
      dedupLog.log('warn', 'the catalog cannot be loaded yet', errorMessage(error), { error: errorMessage(error) })
    },
  })
  closers.own('catalog', catalog)
  return catalog
}

/** Reports a server's readiness on request, and in the list of problems. */
export function readinessSourceFrom(
  { problems, settings }: RoleDeps,
  facts: () => ServerReadinessInput,
): ReadinessSource {
  problems.add(readinessProblems(facts, settings.datacenter))
  return {
    readiness: () => Promise.resolve(serverReadiness(facts())),
    lostContact: () => serverLostContact(facts()),
  }
}

/** Starts polling whether a quorum responds. */
export function openQuorum({ clock, closers }: RoleDeps, catalog: Catalog): QuorumMonitor {
  const quorum = new QuorumMonitor({ probe: () => catalog.barrier({ requireQuorum: true }), clock })
  quorum.start()
  closers.own('questions to the majority', quorum)
  return quorum
}

/** Returns a callback that logs a store entry that this version cannot decode. */
export const logUnreadableEntry =
  (log: RoleDeps['log']) =>
  (key: string, error: MusterError): void => {
    log.error('cannot decode a store entry', { key, error: error.message })
  }
