import type { Catalog } from '../../catalog/index.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { TlsFiles } from '../../lib/net/certificates/tls-settings.js'
import { expiriesOf, readTlsFiles, systemCas, type KeyMaterial } from '../../lib/tls/index.js'
import { EtcdFailures } from '../problems/etcd-failures.js'
import { openSharedCatalog, openQuorum, readinessSourceFrom } from './shared-catalog.js'
import { Fullness, openSharedStore, sharedPeers } from './shared-store.js'
import type { RoleDeps } from './role.js'
import type { ServerBackend } from './server-role.js'
import { openChangeLog } from './server-change-log.js'

/** A server backed by an external etcd, through which it also discovers the other servers. */
export function externalEtcdBackend(deps: RoleDeps): ServerBackend {
  const { settings } = deps
  const { endpoints, caFile, certFile, keyFile, user, password } = settings.etcd
  const { ca, pair } = readEtcdTls({ caFile, caPath: '', certFile, keyFile })
  const tls = { ca: (ca ?? systemCas()).join('\n'), ...pair }
  const fullness = new Fullness()
  const failures = new EtcdFailures(deps.clock, deps.log.child('store'))
  const expiries = expiriesOf({ ca, cert: pair?.cert }, settings.etcd)
  deps.problems.add(
    () => failures.problems(),
    () => expiries(deps.clock.now()).map(one => ({ ...one, remedy: `${one.remedy}; then restart the agent` })),
  )
  const connection = {
    endpoints,
    onEndpointResult: failures.observe.bind(failures),
    ...(Object.keys(tls).length > 0 && { tls }),
    ...(user !== '' && { auth: { user, password } }),
  }
  const store = openSharedStore(
    deps,
    fullness,
    connection,
    sharedPeers(deps, () => catalog),
  )
  deps.closers.own('store', store)
  const catalog: Catalog = openSharedCatalog(deps, Promise.resolve(store))
  const quorum = openQuorum(deps, catalog)
  const readiness = readinessSourceFrom(deps, () => ({
    // The external etcd elects its own Raft leader, so a server knows only whether etcd responds.
    state: undefined,
    hasLeader: true,
    msSinceQuorum: quorum.msSinceContact,
    loaded: catalog.loaded,
    isQuotaExhausted: fullness.isFull,
    now: deps.clock.now(),
    reachable: [deps.nodeId],
  }))
  return {
    store: 'external-etcd',
    catalog,
    changeLog: openChangeLog(deps, catalog),
    readiness,
    start: () => Promise.resolve(),
    lastContact: () => quorum.age,
  }
}

function readEtcdTls(files: TlsFiles): KeyMaterial {
  try {
    return readTlsFiles(files)
  } catch (cause) {
    throw new MusterError('ETCD_TLS', `cannot load the TLS files for the connection to etcd: ${errorMessage(cause)}`, {
      cause,
      hint:
        (cause instanceof MusterError ? cause.hint : undefined)
        ?? 'store.etcd.ca_file, cert_file and key_file must be PEM files that the agent can read',
    })
  }
}
