import type { Revision } from '../../../store/index.js'
import type { AutopilotConfiguration, OperatorReadOptions } from '../../types.js'

/** The autopilot configuration, with the store revisions at which it was created and last modified. */
export interface StoredConfiguration {
  readonly configuration: AutopilotConfiguration
  readonly created: Revision
  readonly modified: Revision
}

/** Reads and writes the cluster-wide autopilot configuration. */
export interface ConfigurationStore {
  /** The configuration from the settings: written when the cluster has none yet, and used until then. */
  readonly initial: AutopilotConfiguration
  /** Returns undefined if none was ever written. */
  read(options?: OperatorReadOptions): Promise<StoredConfiguration | undefined>
  /**
   * With `cas`, writes only if that is the last modified revision (0: only if none exists). Resolves with whether it
   * wrote.
   */
  write(configuration: AutopilotConfiguration, cas?: number): Promise<boolean>
}
