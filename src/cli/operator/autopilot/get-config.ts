import { autopilotConfiguration } from './config.js'
import { Client } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { Command } from '../../command.js'
import { formatFlag, printJson, wantsJson } from '../../output/format.js'

export const command: Command = {
  usage: 'operator autopilot get-config [options]',
  description:
    'Shows the autopilot configuration: when a server counts as healthy, and whether dead servers are removed.',
  examples: [['muster operator autopilot get-config', 'all settings']],
  flags: [formatFlag, ...clientFlags, ...serverFlags],
  async run(flags, io) {
    const json = wantsJson(flags)
    const now = await autopilotConfiguration(await Client.connect(flags, io))
    if (json) {
      printJson(io, now)
      return 0
    }
    io.out(
      [
        `CleanupDeadServers = ${now.CleanupDeadServers}`,
        `LastContactThreshold = ${now.LastContactThreshold}`,
        `MaxTrailingLogs = ${now.MaxTrailingLogs}`,
        `MinQuorum = ${now.MinQuorum}`,
        `ServerStabilizationTime = ${now.ServerStabilizationTime}`,
        `RedundancyZoneTag = ${JSON.stringify(now.RedundancyZoneTag)}`,
        `DisableUpgradeMigration = ${now.DisableUpgradeMigration}`,
        `UpgradeVersionTag = ${JSON.stringify(now.UpgradeVersionTag)}`,
      ]
        .map(line => `${line}\n`)
        .join(''),
    )
    return 0
  },
}
