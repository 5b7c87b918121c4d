import type { Instance } from '../../catalog/index.js'
import { shuffled } from '../../lib/data/shuffled.js'
import type { DnsLookupContext } from '../lookup-context.js'
import type { RecordUnit } from './records.js'
import { priorityOf } from './health.js'

/** Services with up to this many instances are never sampled. */
const minSample = 256
/** How long an answer built from a sample is cached, in ms. A new sample is drawn after that. */
const sampleLifetime = 250

/**
 * Builds the records of a service's instances. A packet holds only a fraction of a large service, so this stops once it
 * has more distinct units than fit, which truncates the response exactly as the full set would.
 * @param shuffle pick instances at random; otherwise take the first ones. Either way, better priorities come first.
 */
export function sampleUnits(
  context: DnsLookupContext,
  instances: readonly Instance[],
  shuffle: boolean,
  unitOf: (instance: Instance) => RecordUnit | undefined,
): readonly RecordUnit[] {
  const sampleSize = Math.max(minSample, context.maxAnswers + 1)
  const units: RecordUnit[] = []
  const keys = new Set<string>()
  const drawn = shuffle && instances.length > sampleSize ? shuffled(instances, context.random) : instances
  for (const instance of drawn.toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
    if (keys.size === sampleSize) {
      if (shuffle) context.limitMaxAge(sampleLifetime)
      break
    }
    const unit = unitOf(instance)
    if (unit === undefined) continue
    units.push(unit)
    keys.add(unit.key)
  }
  return units
}
