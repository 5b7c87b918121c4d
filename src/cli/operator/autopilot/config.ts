import type { AutopilotConfigurationJson } from '../../../model/api/operator.js'
import type { ApiClient } from '../../api/client.js'

export const autopilotPath = '/v1/operator/autopilot/configuration'

/**
 * Fetches the autopilot configuration.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export const autopilotConfiguration = (client: ApiClient): Promise<AutopilotConfigurationJson> =>
  client.get<AutopilotConfigurationJson>(autopilotPath)
