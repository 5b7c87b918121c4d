import type { Instance } from '../../catalog/index.js'
import { weightOf } from './health.js'
import type { RecordUnit } from './records.js'

interface WeightedUnit extends RecordUnit {
  readonly instance: Instance
  readonly weight: number
}

/**
 * Builds the records that `dns_config.weighted` draws from. Those of weight 0 are omitted, unless all have that weight.
 * A large service is not sampled, because a sample would often miss its heaviest instances.
 */
export function weightedUnits(
  instances: readonly Instance[],
  unitOf: (instance: Instance) => RecordUnit | undefined,
): readonly WeightedUnit[] {
  const units = instances.flatMap(instance => {
    const unit = unitOf(instance)
    return unit === undefined ? [] : { ...unit, instance, weight: weightOf(instance) }
  })
  return units.some(({ weight }) => weight > 0) ? units.filter(({ weight }) => weight > 0) : units
}
