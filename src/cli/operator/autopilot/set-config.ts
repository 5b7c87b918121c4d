import {
  boolFlag,
  flagValue,
  intFlag,
  stringFlag,
  type FlagSpec,
  type ParsedFlags,
} from '../../../lib/process/flags.js'
import type { Indexes } from '../../../model/api/common.js'
import type { AutopilotConfigurationJson } from '../../../model/api/operator.js'
import { autopilotPath } from './config.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'

const noEffect = 'stored, but has no effect'

/** The flag for each autopilot setting. */
const settingFlags = {
  CleanupDeadServers: boolFlag('cleanup-dead-servers', 'remove failed servers when a new one joins'),
  LastContactThreshold: stringFlag(
    'last-contact-threshold',
    'DURATION',
    'maximum time without contact before a server is unhealthy',
  ),
  MaxTrailingLogs: intFlag('max-trailing-logs', 'maximum number of log entries that a healthy server may lag behind'),
  MinQuorum: intFlag('min-quorum', 'minimum number of servers to keep'),
  ServerStabilizationTime: stringFlag(
    'server-stabilization-time',
    'DURATION',
    'how long a new server must be healthy before it votes, unless it is healthy within 5s of joining',
  ),
  RedundancyZoneTag: stringFlag('redundancy-zone-tag', 'KEY', noEffect),
  DisableUpgradeMigration: boolFlag('disable-upgrade-migration', noEffect),
  UpgradeVersionTag: stringFlag('upgrade-version-tag', 'KEY', noEffect),
} satisfies Record<Exclude<keyof AutopilotConfigurationJson, keyof Indexes>, FlagSpec>

export const command: CliCommand = {
  usage: 'operator autopilot set-config [options]',
  description: 'Changes the autopilot configuration. Settings that you do not specify are unchanged.',
  examples: [
    [
      'muster operator autopilot set-config -cleanup-dead-servers=false',
      'keep dead servers until an operator removes them',
    ],
  ],
  flags: [...Object.values(settingFlags), ...clientFlags, ...serverFlags],
  rejectsArguments: 'specify each setting as a flag, such as -min-quorum=3',
  async run(flags, io) {
    const client = await ApiClient.connect(flags, io)
    const current = await client.get<AutopilotConfigurationJson>(autopilotPath)
    const { body } = await client.put(
      autopilotPath,
      { cas: String(current.ModifyIndex) },
      { ...current, ...changes(flags) },
    )
    if (body.trim() === 'true') {
      io.out('Configuration updated!\n')
      return 0
    }
    io.err('Configuration could not be atomically updated, please try again\n')
    return 1
  },
}

const changes = (flags: ParsedFlags): Readonly<Record<string, unknown>> =>
  Object.fromEntries(
    Object.entries(settingFlags).flatMap(([key, { name, type }]) => {
      const text = flagValue(flags, name)
      return text === undefined ? [] : [[key, type === 'int' ? Number(text) : type === 'bool' ? text === 'true' : text]]
    }),
  )
