import type { AutopilotConfigurationJson } from '../../../model/api/operator.js'
import { autopilotPath } from './config.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'
import { formatFlag, printJson, wantsJson, asLines } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'operator autopilot get-config [options]',
  description:
    'Shows the autopilot configuration: when a server counts as healthy, and whether dead servers are removed.',
  examples: [['muster operator autopilot get-config', 'all settings']],
  flags: [formatFlag, ...clientFlags, ...serverFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const config = await (await ApiClient.connect(flags, io)).get<AutopilotConfigurationJson>(autopilotPath)
    if (json) {
      printJson(io, config)
      return 0
    }
    io.out(
      asLines([
        `CleanupDeadServers = ${config.CleanupDeadServers}`,
        `LastContactThreshold = ${config.LastContactThreshold}`,
        `MaxTrailingLogs = ${config.MaxTrailingLogs}`,
        `MinQuorum = ${config.MinQuorum}`,
        `ServerStabilizationTime = ${config.ServerStabilizationTime}`,
        `RedundancyZoneTag = ${JSON.stringify(config.RedundancyZoneTag)}`,
        `DisableUpgradeMigration = ${config.DisableUpgradeMigration}`,
        `UpgradeVersionTag = ${JSON.stringify(config.UpgradeVersionTag)}`,
      ]),
    )
    return 0
  },
}
