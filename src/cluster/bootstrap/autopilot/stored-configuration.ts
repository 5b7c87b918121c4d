import { revision } from '../../../store/index.js'
import type { OperatorReadOptions } from '../../types.js'
import type { ConfigurationStore, StoredConfiguration } from './types.js'

/** Returns the cluster's stored autopilot configuration, initializing it from the agent's settings if there is none. */
export async function effectiveConfiguration(
  store: ConfigurationStore,
  options?: OperatorReadOptions,
): Promise<StoredConfiguration> {
  const stored = await store.read(options)
  if (stored !== undefined) return stored
  await store.write(store.initial, 0)
  // Another server may have written the configuration first.
  return (await store.read()) ?? { configuration: store.initial, created: revision(0), modified: revision(0) }
}
