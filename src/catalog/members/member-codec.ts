import type { AutopilotConfiguration } from '../../model/catalog/autopilot.js'
import { milliseconds } from '../../lib/time/duration.js'
import { picked } from '../../lib/data/picked.js'
import { isObject } from '../../lib/data/plain-data.js'
import type { StoreEntry, LeaseId } from '../../store/index.js'
import { bytes, number, parse, revisionsOf, text, stringMap } from '../fields.js'
import {
  isMemberStatus,
  type Absence,
  type AgentInfo,
  type AutopilotRecord,
  type LeaseMark,
  type LeaseMarkData,
  type MemberData,
  type MemberRecord,
  type WanServer,
} from './types.js'

export const encodeMember = ({ info, tags, state, probeKey, absence }: MemberData): Uint8Array =>
  bytes({ info: agentFields(info), tags, state, probeKey, absence })

/**
 * An unknown state decodes as failed.
 * @throws MusterError CATALOG_UNREADABLE
 */
export function decodeMember(entry: StoreEntry): MemberRecord {
  const fields = parse(entry)
  const state = text(fields.state)
  const absence = decodeAbsence(fields.absence)
  return {
    info: agentOf(fields.info),
    tags: stringMap(fields.tags) ?? {},
    state: isMemberStatus(state) ? state : 'failed',
    ...(typeof fields.probeKey === 'string' && { probeKey: fields.probeKey }),
    ...(absence && { absence }),
    ...revisionsOf(entry),
  }
}

/** Returns undefined for anything but an absence with a known reason. */
export function decodeAbsence(value: unknown): Absence | undefined {
  const { reason, since, until, leaves } = isObject(value) ? value : {}
  if (reason === 'silent') return { reason, since: number(since, 0) }
  if (reason !== 'restarting') return undefined
  return { reason, since: number(since, 0), until: number(until, 0), leaves: leaves === true }
}

export const encodeLeaseMark = ({ lease, ttl, holder }: LeaseMarkData): Uint8Array => bytes({ lease, ttl, holder })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeLeaseMark(entry: StoreEntry): LeaseMark {
  const fields = parse(entry)
  return {
    lease: text(fields.lease) as LeaseId,
    ttl: milliseconds(number(fields.ttl, 0)),
    holder: text(fields.holder),
    ...revisionsOf(entry),
  }
}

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

export const encodeWanServer = (info: AgentInfo): Uint8Array => bytes(agentFields(info))

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeWanServer = (entry: StoreEntry): WanServer => ({
  info: agentOf(parse(entry)),
  ...revisionsOf(entry),
})

const agentFields = ({
  id,
  name,
  datacenter,
  address,
  wanAddress,
  ports: { raft, lan, wan },
  build,
  server,
  acls,
}: AgentInfo): AgentInfo => ({
  id,
  name,
  datacenter,
  address,
  wanAddress,
  ports: { raft, lan, wan },
  build,
  server,
  ...(acls && { acls }),
})

function agentOf(value: unknown): AgentInfo {
  const fields = isObject(value) ? value : {}
  const ports = isObject(fields.ports) ? fields.ports : {}
  return {
    id: text(fields.id),
    name: text(fields.name),
    datacenter: text(fields.datacenter),
    address: text(fields.address),
    wanAddress: text(fields.wanAddress),
    ports: { raft: number(ports.raft, 0), lan: number(ports.lan, 0), wan: number(ports.wan, 0) },
    build: text(fields.build),
    server: fields.server === true,
    ...(fields.acls === true && { acls: true }),
  }
}
