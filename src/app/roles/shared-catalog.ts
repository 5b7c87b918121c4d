import { Catalog } from '../../catalog/index.js'
import { Quorum, serverReadiness, serverUnheard, type ServerFacts, type ReadinessSource } from '../../cluster/index.js'
import { errorMessage, type MusterError } from '../../lib/errors.js'
import type { Store } from '../../store/index.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import { readinessProblems } from '../problems/server-problems.js'
import type { RoleDeps } from './role.js'

/** Opens the catalog of a server that shares its store with other servers. */
export function openSharedCatalog({ settings, clock, log, opened }: RoleDeps, store: Promise<Store>): Catalog {
  const failures = new DeduplicatingLog(log, clock)
  const catalog = Catalog.follow({
    store,
    clock,
    onUnreadable: logUnreadableEntry(log),
    holdTimeout: settings.cluster.rpcHoldTimeout,
    onLoadFailure: error => {
      failures.tell('warn', 'the catalog cannot be loaded yet', errorMessage(error), { error: errorMessage(error) })
    },
  })
  opened.add('catalog', () => {
    catalog.close()
  })
  return catalog
}

/** Reports a server's readiness on request, and in the list of problems. */
export function statusSourceFrom({ problems, settings }: RoleDeps, facts: () => ServerFacts): ReadinessSource {
  problems.add(readinessProblems(facts, settings.datacenter))
  return {
    standing: () => Promise.resolve(serverReadiness(facts())),
    unheard: () => serverUnheard(facts()),
  }
}

/** Starts polling whether a quorum responds. */
export function openQuorum({ clock, opened }: RoleDeps, catalog: Catalog): Quorum {
  const quorum = new Quorum({ ask: () => catalog.barrier({ ofMajority: true }), clock })
  quorum.start()
  opened.add('questions to the majority', () => {
    quorum.close()
  })
  return quorum
}

/** Returns a callback that logs a store entry that this version cannot decode. */
export const logUnreadableEntry =
  (log: RoleDeps['log']) =>
  (key: string, error: MusterError): void => {
    log.error('cannot decode a store entry; treating it as absent', { key, error: error.message })
  }
