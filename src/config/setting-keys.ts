import { isDeepStrictEqual } from 'node:util'
import { withoutLookupSecrets } from '../auto-join/index.js'
import { isObject } from '../lib/data/plain-data.js'
import type { SecretValues } from '../lib/text/secret-values.js'
import { nodeAt } from './read/keys.js'
import type { Settings } from './settings.js'
import type { NeedsRestart, Origin } from './types.js'
import { mapValues } from '../lib/data/map-values.js'

/** Paths in {@link Settings} that are not simply the config key in camelCase. The most specific match wins. */
const names: readonly (readonly [string, string])[] = [
  ['clientAddrs', 'client_addr'],
  ['dns', 'dns_config'],
  ['http', 'http_config'],
  ['ui', 'ui_config'],
  ['acl.tokenPersistence', 'acl.enable_token_persistence'],
  ['acl.ttl', 'acl.token_ttl'],
  ['acl.tokens.initialManagement', 'acl.tokens.master'],
  ['acl.tokens.agentRecovery', 'acl.tokens.agent_master'],
  ['log.level', 'log_level'],
  ['log.json', 'log_json'],
  ['log.file', 'log_file'],
  ['log.rotateBytes', 'log_rotate_bytes'],
  ['log.rotateDuration', 'log_rotate_duration'],
  ['log.rotateMaxFiles', 'log_rotate_max_files'],
  ['log.syslog', 'enable_syslog'],
  ['log.syslogFacility', 'syslog_facility'],
  ['leaveDrainTime', 'performance.leave_drain_time'],
  ['cluster.lanBind', 'serf_lan'],
  ['cluster.wanBind', 'serf_wan'],
  ['cluster.lanAllowedCidrs', 'serf_lan_allowed_cidrs'],
  ['cluster.wanAllowedCidrs', 'serf_wan_allowed_cidrs'],
  ['cluster.rpcHoldTimeout', 'performance.rpc_hold_timeout'],
  ['cluster.readLease', 'performance.read_lease'],
  ['cluster.raftMultiplier', 'performance.raft_multiplier'],
  ['cluster.rpcMaxConnsPerClient', 'limits.rpc_max_conns_per_client'],
  ['cluster.autopilot', 'autopilot'],
  ['cluster', ''],
  ['encryption', ''],
  ['etcd.quotaBytes', 'store.etcd.quota'],
  ['etcd', 'store.etcd'],
]

/** Maps whose members are not settings of their own, so they are compared as a whole. */
const opaqueMaps = new Set([
  ...['nodeMeta', 'locality', 'taggedAddresses', 'http.responseHeaders'],
  ...['dns.serviceTtl', 'dns.prefer', 'dns.preferMinInstances', 'dns.serveCritical', 'dns.weighted'],
])

/** Settings without a config key: `dev` is only a flag, and the others are derived. */
const keyless = new Set([
  'dev',
  'engine',
  'hasNoRole',
  'enrollment',
  'hostName',
  'writtenAddresses',
  'awaitsAddress',
  'insecurePorts',
])

/** Lists every setting with its dotted config key. */
export function flattenSettings(settings: Settings): readonly { readonly key: string; readonly value: unknown }[] {
  const parts: { key: string; value: unknown }[] = []
  const visit = (value: unknown, path: string): void => {
    if (keyless.has(path)) return
    if (isObject(value) && !opaqueMaps.has(path)) {
      for (const [name, member] of Object.entries(value)) visit(member, path === '' ? name : `${path}.${name}`)
    } else parts.push({ key: settingKey(path), value })
  }
  visit(settings, '')
  return parts
}

/** Returns the config key for a settings path: `acl.tokens.agentRecovery` is `acl.tokens.agent_master`. */
export function settingKey(path: string): string {
  const name = names.find(([part]) => path === part || path.startsWith(`${part}.`))
  const rest = name === undefined ? path : path.slice(name[0].length)
  const snake = rest.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)
  return name?.[1] === '' ? snake.slice(1) : (name?.[1] ?? '') + snake
}

const isSecret = (key: string): boolean =>
  ['store.etcd.password', 'mirror.token', 'sources.docker.token', 'encrypt'].includes(key)
  || key.startsWith('acl.tokens.')

/** Replaces secrets in output, as in Consul. */
const hidden = 'hidden'

export function redactValue(key: string, value: unknown): unknown {
  if (key.startsWith('retry_join')) return (value as readonly string[]).map(withoutLookupSecrets)
  return isSecret(key) && value !== '' ? hidden : value
}

/** Returns the settings with secrets redacted. */
export function withoutSecrets(settings: Settings): Settings {
  const { acl, cluster, encryption, etcd, mirror, sources } = settings
  const redactSecret = (secret: string): string => (secret === '' ? '' : hidden)
  return {
    ...settings,
    cluster: {
      ...cluster,
      retryJoin: cluster.retryJoin.map(withoutLookupSecrets),
      retryJoinWan: cluster.retryJoinWan.map(withoutLookupSecrets),
    },
    etcd: { ...etcd, password: redactSecret(etcd.password) },
    mirror: { ...mirror, token: redactSecret(mirror.token) },
    sources: { docker: { ...sources.docker, token: redactSecret(sources.docker.token) } },
    encryption: { ...encryption, encrypt: redactSecret(encryption.encrypt) },
    acl: { ...acl, tokens: mapValues(acl.tokens, redactSecret) },
  }
}

/** Whether a key differs only because a template has found its address since, which the agent applies by itself. */
const isLateAddress = (key: string, running: Settings, desired: Settings): boolean =>
  (['dns', 'http', 'https'] as const).some(kind => {
    const { text, isPending } = running.writtenAddresses[kind]
    return (
      ['client_addr', `addresses.${kind}`].includes(key) && isPending && text === desired.writtenAddresses[kind].text
    )
  })

/** Lists the changed settings with their positions and values. Secret values are redacted. */
export function changedSettings(
  running: Settings,
  desired: Settings,
  origin: (key: string) => Origin | undefined,
): readonly NeedsRestart[] {
  if (running === desired) return []
  const before = new Map(flattenSettings(running).map(({ key, value }) => [key, value]))
  return flattenSettings(desired).flatMap(({ key, value }) => {
    if (isDeepStrictEqual(before.get(key), value) || isLateAddress(key, running, desired)) return []
    const at = origin(key)
    return { key, running: redactValue(key, before.get(key)), written: redactValue(key, value), ...(at && { at }) }
  })
}

/** Divides changed settings into the keys that apply immediately, and those that need a restart. */
export function byReload(changed: readonly NeedsRestart[]): { live: string[]; needsRestart: NeedsRestart[] } {
  const isLive = ({ key }: NeedsRestart): boolean => nodeAt(key.split('.'))?.reload === 'live'
  return { live: changed.filter(isLive).map(({ key }) => key), needsRestart: changed.filter(one => !isLive(one)) }
}

export const settingsDifference = (...args: Parameters<typeof changedSettings>): ReturnType<typeof byReload> =>
  byReload(changedSettings(...args))

/** Masks the values that references such as `${NAME}` have yielded. */
export function maskedRestarts(all: readonly NeedsRestart[], secrets: SecretValues): readonly NeedsRestart[] {
  const masked = (value: unknown): unknown => secrets.maskAll(value, { numbers: true })
  return all.map(one => ({ ...one, running: masked(one.running), written: masked(one.written) }))
}
