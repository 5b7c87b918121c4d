import type { ApiClient } from '../../api/client.js'

/** The autopilot configuration as the API returns it. Durations are Go duration strings. */
export interface ApiAutopilotConfiguration {
  readonly CleanupDeadServers: boolean
  readonly LastContactThreshold: string
  readonly MaxTrailingLogs: number
  readonly MinQuorum: number
  readonly ServerStabilizationTime: string
  readonly RedundancyZoneTag: string
  readonly DisableUpgradeMigration: boolean
  readonly UpgradeVersionTag: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export const autopilotPath = '/v1/operator/autopilot/configuration'

/**
 * Fetches the autopilot configuration.
 * @throws MusterError CLI_ANSWER, CLI_UNREACHABLE
 */
export const autopilotConfiguration = (client: ApiClient): Promise<ApiAutopilotConfiguration> =>
  client.get<ApiAutopilotConfiguration>(autopilotPath)
