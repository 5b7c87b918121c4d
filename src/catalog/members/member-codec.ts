import type { AutopilotConfiguration } from '../../model/catalog/autopilot.js'
import { milliseconds } from '../../lib/time/duration.js'
import { picked } from '../../lib/data/picked.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import type { StoreEntry } from '../../store/index.js'
import { bytes, entryCodec, number, parse, revisionsOf, text, stringMap } from '../fields.js'
import {
  isMemberStatus,
  type Absence,
  type AgentInfo,
  type AutopilotRecord,
  type MemberData,
  type MemberRecord,
  type WanServer,
  agentFields,
  leaseMarkFields,
} from './types.js'

export const encodeMember = ({ info, tags, state, probeKey, bootId, absence }: MemberData): Uint8Array =>
  bytes({ info: agentFields.read(info), tags, state, probeKey, bootId, absence })

/**
 * An unknown state decodes as failed.
 * @throws MusterError CATALOG_UNREADABLE
 */
export function decodeMember(entry: StoreEntry): MemberRecord {
  const fields = parse(entry)
  const state = text(fields.state)
  const absence = decodeAbsence(fields.absence)
  return {
    info: agentFields.read(fieldsOf(fields.info)),
    tags: stringMap(fields.tags) ?? {},
    state: isMemberStatus(state) ? state : 'failed',
    ...(typeof fields.probeKey === 'string' && { probeKey: fields.probeKey }),
    ...(typeof fields.bootId === 'string' && { bootId: fields.bootId }),
    ...(absence && { absence }),
    ...revisionsOf(entry),
  }
}

/** Returns undefined for anything but an absence with a known reason. */
export function decodeAbsence(value: unknown): Absence | undefined {
  const { reason, since, until, leaves } = fieldsOf(value)
  if (reason === 'silent') return { reason, since: number(since, 0) }
  if (reason !== 'restarting') return undefined
  return { reason, since: number(since, 0), until: number(until, 0), leaves: leaves === true }
}

export const { encode: encodeLeaseMark, decode: decodeLeaseMark } = entryCodec(leaseMarkFields)

const autopilotFields = [
  ...(['cleanupDeadServers', 'lastContactThreshold', 'maxTrailingLogs', 'minQuorum'] as const),
  ...(['serverStabilizationTime', 'redundancyZoneTag', 'disableUpgradeMigration', 'upgradeVersionTag'] as const),
]

export const encodeAutopilot = (data: AutopilotConfiguration): Uint8Array => bytes(picked(data, autopilotFields))

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeAutopilot(entry: StoreEntry): AutopilotRecord {
  const fields = parse(entry)
  return {
    configuration: {
      cleanupDeadServers: fields.cleanupDeadServers !== false,
      lastContactThreshold: milliseconds(number(fields.lastContactThreshold, 200)),
      maxTrailingLogs: number(fields.maxTrailingLogs, 250),
      minQuorum: number(fields.minQuorum, 0),
      serverStabilizationTime: milliseconds(number(fields.serverStabilizationTime, 10_000)),
      redundancyZoneTag: text(fields.redundancyZoneTag),
      disableUpgradeMigration: fields.disableUpgradeMigration === true,
      upgradeVersionTag: text(fields.upgradeVersionTag),
    },
    ...revisionsOf(entry),
  }
}

export const encodeWanServer = (info: AgentInfo): Uint8Array => bytes(agentFields.read(info))

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeWanServer = (entry: StoreEntry): WanServer => ({
  info: agentFields.read(parse(entry)),
  ...revisionsOf(entry),
})
