import { flagValue, type FlagSpec, type ParsedFlags } from '../../../lib/process/flags.js'
import type { AutopilotConfigurationJson } from '../../../model/api/operator.js'
import { autopilotPath } from './config.js'
import { ApiClient } from '../../api/client.js'
import { clientFlags, serverFlags } from '../../api/client-settings.js'
import type { CliCommand } from '../../command.js'

/** One flag per autopilot setting. */
const settingFlags: readonly (FlagSpec & { readonly key: keyof AutopilotConfigurationJson })[] = [
  {
    name: 'cleanup-dead-servers',
    key: 'CleanupDeadServers',
    type: 'bool',
    help: 'remove failed servers when a new one joins',
  },
  {
    name: 'last-contact-threshold',
    key: 'LastContactThreshold',
    type: 'string',
    placeholder: 'DURATION',
    help: 'maximum time without contact before a server is unhealthy',
  },
  {
    name: 'max-trailing-logs',
    key: 'MaxTrailingLogs',
    type: 'int',
    help: 'maximum number of log entries that a healthy server may lag behind',
  },
  { name: 'min-quorum', key: 'MinQuorum', type: 'int', help: 'minimum number of servers to keep' },
  {
    name: 'server-stabilization-time',
    key: 'ServerStabilizationTime',
    type: 'string',
    placeholder: 'DURATION',
    help: 'how long a new server must be healthy before it votes, unless it is healthy within 5s of joining',
  },
  {
    name: 'redundancy-zone-tag',
    key: 'RedundancyZoneTag',
    type: 'string',
    placeholder: 'KEY',
    help: 'stored, but has no effect',
  },
  {
    name: 'disable-upgrade-migration',
    key: 'DisableUpgradeMigration',
    type: 'bool',
    help: 'stored, but has no effect',
  },
  {
    name: 'upgrade-version-tag',
    key: 'UpgradeVersionTag',
    type: 'string',
    placeholder: 'KEY',
    help: 'stored, but has no effect',
  },
]

export const command: CliCommand = {
  usage: 'operator autopilot set-config [options]',
  description: 'Changes the autopilot configuration. Settings that you do not specify are unchanged.',
  examples: [
    [
      'muster operator autopilot set-config -cleanup-dead-servers=false',
      'keep dead servers until an operator removes them',
    ],
  ],
  flags: [...settingFlags, ...clientFlags, ...serverFlags],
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
    settingFlags.flatMap(({ name, key, type }) => {
      const text = flagValue(flags, name)
      return text === undefined ? [] : [[key, type === 'int' ? Number(text) : type === 'bool' ? text === 'true' : text]]
    }),
  )
