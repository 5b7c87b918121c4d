import type { Test } from 'tap'
import { preparedQueries, type Catalog } from '../../../src/catalog/index.js'
import { TokenPermissions } from '../../../src/acl/store/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { DnsServer, DnsPermissions, queryResultFilter, type DnsDenialListener } from '../../../src/dns/index.js'
import { dnsSettings } from '../../dns/support/settings.js'
import { RecordingLog } from '../../support/recording-log.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { newRandom } from '../../support/seeded.js'

/** Starts a DNS server with default deny and returns its port. `token` supplies the DNS token for each query. */
export async function startDnsOf(
  t: Test,
  catalog: Catalog,
  token: () => string,
  onDenied: DnsDenialListener = () => undefined,
): Promise<number> {
  const permissions = new TokenPermissions({
    state: catalog,
    datacenter: 'dc1',
    defaultPolicy: 'deny',
    now: () => Date.now(),
  })
  const random = newRandom()
  const server = new DnsServer({
    settings: dnsSettings(),
    catalog,
    access: new DnsPermissions({ permissions, token, onDenied }),
    queries: preparedQueries({
      catalog,
      datacenter: 'dc1',
      nodeName: 'n1',
      random,
      sees: queryResultFilter(permissions, token),
    }),
    ready: () => true,
    log: new RecordingLog(),
    metrics: new RecordingMetrics(),
    clock: systemClock,
    random,
  })
  await server.start()
  t.teardown(() => server.close())
  return server.addresses[0]?.port ?? 0
}
