import type { Catalog } from '../../../src/catalog/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { DnsCounters } from '../../../src/dns/counters.js'
import { Recursors } from '../../../src/dns/recursors.js'
import { Responder } from '../../../src/dns/responder.js'
import { RecordingLog } from '../../support/recording-log.js'
import { RecordingMetrics } from '../../support/recording-metrics.js'
import { newRandom } from '../../support/seeded.js'
import { dnsSettings } from './settings.js'

/** Returns a responder for a catalog, with default settings, and its counters. */
export function responderOn(catalog: Catalog, log = new RecordingLog()): { responder: Responder; counts: DnsCounters } {
  const counts = new DnsCounters(new RecordingMetrics(), systemClock)
  const responder = new Responder(dnsSettings(), {
    sources: { catalog },
    ready: () => true,
    recursors: new Recursors({ log, clock: systemClock, random: newRandom() }),
    counts,
    log,
    clock: systemClock,
    random: newRandom(),
  })
  return { responder, counts }
}
