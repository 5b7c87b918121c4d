import { initializeAutopilot, setAutopilot, type Catalog } from '../../catalog/index.js'
import type { ConfigurationStore } from '../bootstrap/autopilot/index.js'
import type { AutopilotConfiguration } from '../types.js'

/**
 * Stores the autopilot configuration in the catalog. `initial`, from the agent's configuration, applies until one is
 * stored.
 */
export const catalogAutopilotStore = (catalog: Catalog, initial: AutopilotConfiguration): ConfigurationStore => ({
  initial,
  read: async ({ stale = false } = {}) => {
    if (!stale) await catalog.barrier()
    return catalog.autopilot.get()
  },
  write: async (configuration, cas) =>
    (await catalog.execute(cas === 0 ? initializeAutopilot(configuration) : setAutopilot(configuration, cas))).result,
})
