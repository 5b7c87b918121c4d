import { milliseconds, seconds, type Duration } from '../../lib/time/duration.js'

/** Autopilot settings. Durations are in milliseconds here and Go duration strings on the wire. */
export interface AutopilotConfiguration {
  readonly cleanupDeadServers: boolean
  readonly lastContactThreshold: Duration
  readonly maxTrailingLogs: number
  readonly minQuorum: number
  readonly serverStabilizationTime: Duration
  readonly redundancyZoneTag: string
  readonly disableUpgradeMigration: boolean
  readonly upgradeVersionTag: string
}

export const defaultAutopilot: AutopilotConfiguration = {
  cleanupDeadServers: true,
  lastContactThreshold: milliseconds(200),
  maxTrailingLogs: 250,
  minQuorum: 0,
  serverStabilizationTime: seconds(10),
  redundancyZoneTag: '',
  disableUpgradeMigration: false,
  upgradeVersionTag: '',
}
