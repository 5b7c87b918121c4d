import { defaultAutopilot } from '../../../src/model/catalog/autopilot.js'
import type { AutopilotConfiguration, ConfigurationStore } from '../../../src/cluster/index.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { revision } from '../../../src/store/index.js'

const autopilotConfiguration: AutopilotConfiguration = {
  ...defaultAutopilot,
  lastContactThreshold: milliseconds(2000),
  serverStabilizationTime: milliseconds(0),
}

/** Stores autopilot's configuration in memory. */
export function memoryConfiguration(initial: AutopilotConfiguration = autopilotConfiguration): ConfigurationStore {
  let stored:
    | {
        configuration: AutopilotConfiguration
        created: ReturnType<typeof revision>
        modified: ReturnType<typeof revision>
      }
    | undefined
  return {
    initial,
    read: () => Promise.resolve(stored),
    write: (configuration, cas) => {
      if (cas !== undefined && cas !== (stored?.modified ?? 0)) return Promise.resolve(false)
      stored = {
        configuration,
        created: stored?.created ?? revision(1),
        modified: revision((stored?.modified ?? 0) + 1),
      }
      return Promise.resolve(true)
    },
  }
}
