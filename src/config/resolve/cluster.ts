import type { AutopilotConfiguration } from '../../model/catalog/autopilot.js'
import { isIPv6 } from 'node:net'
import { isLookup, parseLookup } from '../../auto-join/index.js'
import { MusterError } from '../../lib/errors.js'
import type { Duration } from '../../lib/time/duration.js'
import { isJoinString } from '../../model/acl/join-string.js'
import { quote } from '../read/key-diagnostic.js'
import { nodeAt } from '../read/keys.js'
import type { InterfaceAddress } from './interface-address.js'
import { expandAddress, listenAddress, singleAddress, type AdvertisedAddresses } from './addresses.js'
import { networks } from './cidr.js'
import type { SettingsReader } from './settings-reader.js'

type Interfaces = (() => readonly InterfaceAddress[]) | undefined

/** Minimum time before a failed member is reaped, so that a machine repaired overnight can rejoin. */
const minReconnectTimeout = 8 * 3_600_000

/** Resolves the settings for joining, contacting and reaping other agents. */
export function resolveCluster(
  reader: SettingsReader,
  addresses: AdvertisedAddresses & { readonly bindAddr: string },
  interfaces: Interfaces,
) {
  const disableRemoteExec = reader.flag('disable_remote_exec')
  if (!disableRemoteExec) {
    reader.report('disable_remote_exec', {
      severity: 'warning',
      code: 'remote-exec',
      message:
        '"disable_remote_exec": false lets anyone who can fire events and write keys run programs on this machine',
      hint: 'restrict access to the HTTP ports of all agents in the datacenter to trusted clients',
    })
  }
  const joinList = (key: string): readonly string[] => joinAddresses(reader, key, interfaces)
  const bind = (key: string): string =>
    listenAddress(singleAddress(reader, key, interfaces) ?? addresses.bindAddr, addresses)
  return {
    startJoin: joinList('start_join'),
    startJoinWan: joinList('start_join_wan'),
    /** Addresses and auto-join lookups, which may hold secrets. The same goes for `retryJoinWan`. */
    retryJoin: joinList('retry_join'),
    retryJoinWan: joinList('retry_join_wan'),
    retryInterval: durationAtLeast(reader, 'retry_interval', 1),
    retryIntervalWan: durationAtLeast(reader, 'retry_interval_wan', 1),
    /** 0 means unlimited. */
    retryMax: reader.number('retry_max'),
    retryMaxWan: reader.number('retry_max_wan'),
    rejoinAfterLeave: reader.flag('rejoin_after_leave'),
    /** How long a failed member stays listed. */
    reconnectTimeout: durationAtLeast(reader, 'reconnect_timeout', minReconnectTimeout, '8h'),
    reconnectTimeoutWan: durationAtLeast(reader, 'reconnect_timeout_wan', minReconnectTimeout, '8h'),
    /** Bind addresses of the cluster port and the WAN port. */
    lanBind: bind('serf_lan'),
    wanBind: bind('serf_wan'),
    /** CIDRs allowed to connect to the cluster port and the WAN port; empty allows all. */
    lanAllowedCidrs: networks(reader, 'serf_lan_allowed_cidrs'),
    wanAllowedCidrs: networks(reader, 'serf_wan_allowed_cidrs'),
    /** How long requests wait for a leader. */
    rpcHoldTimeout: reader.duration('performance.rpc_hold_timeout'),
    /** Whether this server may acquire the read lease. */
    readLease: reader.flag('performance.read_lease'),
    /** 1 to 10: scales Raft's heartbeat and election times; 5 is Consul's default. */
    raftMultiplier: reader.number('performance.raft_multiplier'),
    disableCoordinates: reader.flag('disable_coordinates'),
    disableRemoteExec,
    /**
     * If above 0, catalog and health reads without a consistency mode are served as `stale` while the state is at most
     * this old.
     */
    discoveryMaxStale: reader.duration('discovery_max_stale'),
    /** Whether a client agent serves blocking queries from live views. */
    useStreamingBackend: reader.flag('use_streaming_backend'),
    rpcMaxConnsPerClient: reader.number('limits.rpc_max_conns_per_client'),
    /** Initial autopilot configuration. Afterwards the one in the store applies. */
    autopilot: resolveAutopilot(reader),
  }
}

/** Resolves the rate limit for view updates. */
export function resolveCache(reader: SettingsReader) {
  const positive = (key: string): number => {
    const value = reader.number(key)
    const byDefault = Number(nodeAt(key.split('.'))?.default)
    if (value > 0 || value === byDefault) return value
    reader.report(key, { code: 'out-of-range', message: `${key} must be strictly positive, was: ${value}` })
    return byDefault
  }
  const old = positive('cache.entry_fetch_rate_limit')
  const rate = positive('cache.entry_fetch_rate')
  return { entryFetchRate: rate > 0 ? rate : old, entryFetchMaxBurst: positive('cache.entry_fetch_max_burst') }
}

function resolveAutopilot(reader: SettingsReader): AutopilotConfiguration {
  const count = (name: string): number => {
    const value = reader.number(`autopilot.${name}`)
    if (value < 0)
      reader.report(`autopilot.${name}`, {
        code: 'out-of-range',
        message: `"autopilot.${name}" must be at least 0, found ${value}`,
      })
    return value
  }
  return {
    cleanupDeadServers: reader.flag('autopilot.cleanup_dead_servers'),
    lastContactThreshold: durationAtLeast(reader, 'autopilot.last_contact_threshold', 1),
    maxTrailingLogs: count('max_trailing_logs'),
    minQuorum: count('min_quorum'),
    serverStabilizationTime: reader.duration('autopilot.server_stabilization_time'),
    redundancyZoneTag: reader.text('autopilot.redundancy_zone_tag'),
    disableUpgradeMigration: reader.flag('autopilot.disable_upgrade_migration'),
    upgradeVersionTag: reader.text('autopilot.upgrade_version_tag'),
  }
}

/** Returns a duration, and reports an error if it is below `min` milliseconds. */
function durationAtLeast(reader: SettingsReader, key: string, min: number, text = '1ms'): Duration {
  const duration = reader.duration(key)
  if (duration < min)
    reader.report(key, {
      code: 'out-of-range',
      message: `${quote(key)} must be at least ${text}, found ${quote(reader.text(key))}`,
    })
  return duration
}

/** Returns join addresses with templates expanded: `host`, `host:port` or bracketed IPv6. Lookups stay as written. */
function joinAddresses(reader: SettingsReader, key: string, interfaces: Interfaces): readonly string[] {
  return reader.list(key).flatMap((text, i) => {
    const entryKey = `${key}[${i}]`
    if (isJoinString(text)) {
      const hint = 'put it in a file, and name that in "join_token_file"'
      reader.report(entryKey, { code: 'bad-address', message: `${entryKey} is a join token, not an address`, hint })
      return []
    }
    if (isLookup(text)) return isValidLookup(reader, entryKey, text) ? [text] : []
    return expandAddress(reader, entryKey, text, interfaces)
      .split(/\s+/)
      .filter(part => part !== '')
      .flatMap(part => {
        if (isHostPort(part)) return [part]
        reader.report(entryKey, {
          code: 'bad-address',
          message: `a join address must be a host with an optional port, found ${quote(part)}`,
          hint: 'write e.g. "10.0.0.1" or "10.0.0.1:8301"',
        })
        return []
      })
  })
}

/** Reports what is wrong with a `provider=` or `exec=` entry, without quoting it: it may hold secrets. */
function isValidLookup(reader: SettingsReader, entryKey: string, text: string): boolean {
  const report = (message: string, hint: string | undefined): false => {
    reader.report(entryKey, { code: 'no-discovery', message: `${entryKey}: ${message}`, ...(hint && { hint }) })
    return false
  }
  if (entryKey.startsWith('start_'))
    return report('only addresses are accepted here', 'move provider= and exec= to retry_join or retry_join_wan')
  try {
    parseLookup(text)
    return true
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    return report(error.message, error.hint)
  }
}

/** Whether a string is `host`, `host:port`, `[v6]`, `[v6]:port` or a bare IPv6 address. */
export function isHostPort(text: string): boolean {
  if (isIPv6(text)) return true
  const match = /^(\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+)(?::(\d{1,5}))?$/.exec(text)
  const [, host = '', port] = match ?? []
  return (
    match !== null
    && (!host.startsWith('[') || isIPv6(host.slice(1, -1)))
    && (port === undefined || (Number(port) > 0 && Number(port) <= 65535))
  )
}
