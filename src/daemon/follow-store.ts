import { Catalog } from '../catalog/index.js'
import { Quorum, serverStanding, serverUnheard, type ServerFacts, type StandingSource } from '../cluster/index.js'
import { errorMessage, type MusterError } from '../common/errors.js'
import type { Store } from '../store/index.js'
import { Repeats } from '../telemetry/index.js'
import type { RoleParts } from './role.js'

/** Opens the catalog of a server that shares its store with other servers. */
export function followStore({ settings, clock, log, opened }: RoleParts, store: Promise<Store>): Catalog {
  const failures = new Repeats(log, clock)
  const catalog = Catalog.follow({
    store,
    clock,
    onUnreadable: unreadable(log),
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

/** Returns the status source for a server in a multi-server cluster. */
export const standingFrom = (facts: () => ServerFacts): StandingSource => ({
  standing: () => Promise.resolve(serverStanding(facts())),
  unheard: () => serverUnheard(facts()),
})

/** Starts polling whether a quorum responds. */
export function openQuorum({ clock, opened }: RoleParts, catalog: Catalog): Quorum {
  const quorum = new Quorum({ ask: () => catalog.barrier({ ofMajority: true }), clock })
  quorum.start()
  opened.add('questions to the majority', () => {
    quorum.close()
  })
  return quorum
}

/** Returns a callback that logs a store entry that this version cannot decode. */
export const unreadable =
  (log: RoleParts['log']) =>
  (key: string, error: MusterError): void => {
    log.error('cannot decode a store entry; treating it as absent', { key, error: error.message })
  }
