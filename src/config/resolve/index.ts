import type { Merged } from '../combine/merge.js'
import { isSingleServer, type Settings } from '../settings.js'
import type { Declared, Diagnostic } from '../types.js'
import type { InterfaceAddress } from './interface-address.js'
import { rejectUnexpandedTokens, resolveAcl } from './acl.js'
import { resolveAddresses } from './addresses.js'
import { resolveCache, resolveCluster } from './cluster.js'
import { resolveDeclaredAcl } from './declared-acl.js'
import { resolveDns, resolveRecursors } from './dns.js'
import { applyEnrollment } from './enrollment.js'
import { resolveEtcd } from './etcd.js'
import { resolveHttp, resolveRequestLimits, resolveUi } from './http.js'
import { resolveIdentity, resolveLog } from './identity.js'
import { resolveMirror } from './mirror.js'
import { resolveMode, type AgentHistory } from './mode.js'
import { resolveShutdown } from './shutdown.js'
import { resolveSnapshots } from './snapshots.js'
import { resolveSources } from './sources.js'
import { resolveTelemetry } from './telemetry.js'
import { checkListeners } from './listeners.js'
import { insecurePortErrors, mayOpenClusterPorts, unprotectedPorts } from './open-ports.js'
import { checkRequiredPorts, resolvePorts } from './ports.js'
import { SettingsReader } from './settings-reader.js'
import { resolveEncryption } from './encryption.js'
import { checkSecurity } from './security.js'
import { resolveTls } from './tls.js'
import { resolveChangeLog } from './change-log.js'

/** Facts about the machine and the command line that settings depend on. */
export interface Environment {
  readonly hostname: string
  readonly dev: boolean
  /** Undefined if the network interfaces must not be queried. */
  readonly interfaces: (() => readonly InterfaceAddress[]) | undefined
  readonly kindOf: (path: string) => 'file' | 'folder' | 'nothing' | 'denied'
  /** Only some of the files are given, so others may supply what is missing. */
  readonly partial?: boolean
  /** Returns the agent's previous role from a data directory. If omitted, it is unknown. */
  readonly history?: (dataDir: string) => AgentHistory
}

const unknownHistory: AgentHistory = { etcd: false, role: undefined }

/** `settings` is undefined if there is any error. */
export interface ResolvedSettings {
  readonly settings: Settings | undefined
  /** The settings even if there are errors. */
  readonly unvalidated: Settings
  readonly access: Declared['access']
  readonly diagnostics: readonly Diagnostic[]
}

/** Resolves the merged configuration into frozen runtime settings, applying defaults and cross-key validation. */
export function resolve(merged: Merged, environment: Environment): ResolvedSettings {
  const { partial } = environment
  const written = new SettingsReader(merged, { partial: partial === true })
  const dataDir = resolveDataDir(written, environment)
  const history = dataDir === '' ? undefined : environment.history?.(dataDir)
  const enrolled = applyEnrollment(merged, written, { ...environment, history })
  const reader = new SettingsReader(enrolled.merged, { partial: partial === true })
  const isPending = enrolled.state === 'pending'
  const mode = resolveMode(reader, { dev: environment.dev, history: history ?? unknownHistory, isPending })
  const ports = resolvePorts(reader)
  const boundName = reader.flag('acl.enabled') ? history?.boundName?.(written.text('acl.tokens.agent')) : undefined
  const identity = resolveIdentity(reader, enrolled.node ?? boundName ?? environment.hostname)
  const security = {
    dev: environment.dev,
    insecure: reader.flag('insecure'),
    tls: resolveTls(reader, identity.nodeName),
    encryption: resolveEncryption(reader, mode),
  }
  const { encrypt, disableKeyringFile } = security.encryption
  const hasKey = encrypt !== '' || (!disableKeyringFile && history?.hasKeyring?.() === true)
  const addresses = resolveAddresses(reader, environment.interfaces, {
    isSingleServer: isSingleServer(mode),
    hasNoRole: mode.hasNoRole,
    isPending,
    mayOpenClusterPorts: mayOpenClusterPorts(security, hasKey),
    choice: history?.addressChoice,
  })
  const stated: Omit<Settings, 'insecurePorts'> = {
    ...identity,
    ...security,
    hostName: written.text('node_name') === '' ? environment.hostname : '',
    ...mode,
    ...addresses,
    ...resolveChecks(reader),
    ...resolveTimes(reader),
    ...resolveShutdown(reader, mode),
    ports,
    dataDir,
    enrollment: enrolled.state,
    joinTokenFile: reader.text('join_token_file'),
    unixSockets: resolveUnixSockets(reader),
    dns: resolveDns(reader, identity),
    recursors: resolveRecursors(reader, environment.interfaces),
    http: resolveHttp(reader),
    limits: resolveLimits(reader),
    cache: resolveCache(reader),
    autoEncrypt: { tls: reader.flag('auto_encrypt.tls'), allowTls: reader.flag('auto_encrypt.allow_tls') },
    acl: resolveAcl(reader),
    translateWanAddrs: reader.flag('translate_wan_addrs'),
    log: resolveLog(reader),
    telemetry: resolveTelemetry(reader),
    pidFile: reader.text('pid_file'),
    enableDebug: reader.flag('enable_debug'),
    ui: resolveUi(reader, { engine: mode.engine, addresses: addresses.addresses }),
    autoReloadConfig: reader.flag('auto_reload_config'),
    rejectApiOverrides: reader.flag('reject_api_overrides'),
    cluster: resolveCluster(reader, addresses, environment.interfaces),
    etcd: resolveEtcd(reader),
    snapshots: resolveSnapshots(reader, { server: mode.server, dev: environment.dev }),
    changeLog: resolveChangeLog(reader, mode),
    mirror: resolveMirror(reader, mode),
    sources: resolveSources(reader),
  }
  const settings = { ...stated, insecurePorts: unprotectedPorts(stated, hasKey).map(({ address }) => address) }
  const access = resolveDeclaredAcl(reader, settings)
  checkListeners(reader, settings)
  checkRequiredPorts(reader, settings)
  checkSecurity(reader, settings)
  // Only an agent knows its flags and its data directory, where the key, the ACLs or the consent may be.
  const isAgent = environment.history !== undefined
  if (isAgent) rejectUnexpandedTokens(reader)
  const portErrors = isAgent ? insecurePortErrors(settings, hasKey, key => reader.locationOf(key)) : []
  const diagnostics = [...written.diagnostics, ...reader.diagnostics, ...portErrors]
  const hasErrors = diagnostics.some(diagnostic => diagnostic.severity === 'error')
  return {
    settings: hasErrors ? undefined : settings,
    unvalidated: deepFreeze(settings),
    access,
    diagnostics: [...merged.conflicts, ...diagnostics],
  }
}

const resolveUnixSockets = (reader: SettingsReader): Settings['unixSockets'] => ({
  user: reader.text('unix_sockets.user'),
  group: reader.text('unix_sockets.group'),
  mode: socketMode(reader),
})

const resolveLimits = (reader: SettingsReader): Settings['limits'] => ({
  httpMaxConnsPerClient: reader.number('limits.http_max_conns_per_client'),
  kvMaxValueSize: reader.number('limits.kv_max_value_size'),
  txnMaxReqLen: reader.number('limits.txn_max_req_len'),
  txnMaxResponseBytes: reader.number('limits.txn_max_response_bytes'),
  httpMaxResponseBytes: reader.number('limits.http_max_response_bytes'),
  httpsHandshakeTimeout: reader.duration('limits.https_handshake_timeout'),
  rpcHandshakeTimeout: reader.duration('limits.rpc_handshake_timeout'),
  rpcRate: reader.number('limits.rpc_rate'),
  rpcMaxBurst: reader.number('limits.rpc_max_burst'),
  requestLimits: resolveRequestLimits(reader),
})

function resolveChecks(
  reader: SettingsReader,
): Pick<
  Settings,
  | 'checkUpdateInterval'
  | 'checkOutputMaxSize'
  | 'discardCheckOutput'
  | 'enableProxyForChecks'
  | 'externalNodes'
  | 'enableScriptChecks'
  | 'enableLocalScriptChecks'
> {
  const enableScriptChecks = reader.flag('enable_script_checks')
  const checkOutputMaxSize = reader.number('check_output_max_size')
  if (checkOutputMaxSize <= 0) {
    reader.report('check_output_max_size', {
      code: 'out-of-range',
      message: 'check_output_max_size must be positive, to discard check output use discard_check_output',
    })
  }
  if (enableScriptChecks && reader.list('http_config.allow_write_http_from').length === 0) {
    reader.report('enable_script_checks', {
      severity: 'warning',
      code: 'remote-scripts',
      message: '"enable_script_checks" lets anyone who can reach the HTTP API run programs on this machine',
      hint: 'use "enable_local_script_checks", or restrict writes with "http_config.allow_write_http_from"',
    })
  }
  return {
    checkUpdateInterval: reader.duration('check_update_interval'),
    checkOutputMaxSize,
    discardCheckOutput: reader.flag('discard_check_output'),
    enableProxyForChecks: reader.flag('enable_proxy_for_checks'),
    externalNodes: { runCatalogChecks: reader.flag('external_nodes.run_catalog_checks') },
    enableScriptChecks,
    enableLocalScriptChecks: enableScriptChecks || reader.flag('enable_local_script_checks'),
  }
}

function resolveTimes(
  reader: SettingsReader,
): Pick<Settings, 'defaultQueryTime' | 'maxQueryTime' | 'sessionTtlMin' | 'leaveDrainTime'> {
  return {
    defaultQueryTime: reader.duration('default_query_time'),
    maxQueryTime: reader.duration('max_query_time'),
    sessionTtlMin: reader.duration('session_ttl_min'),
    leaveDrainTime: reader.duration('performance.leave_drain_time'),
  }
}

function resolveDataDir(reader: SettingsReader, { dev, kindOf }: Environment): string {
  const folder = reader.text('data_dir')
  if (dev) {
    if (reader.written('data_dir') !== undefined) {
      reader.report('data_dir', {
        severity: 'warning',
        code: 'ignored-key',
        message: '"data_dir" is ignored: with -dev nothing is written',
        hint: 'leave out -dev to keep the state',
      })
    }
    return ''
  }
  if (folder === '')
    reader.report('data_dir', {
      code: 'bad-value',
      message: 'data_dir cannot be empty',
      hint: 'omit it to use the default, "muster-data" in the working directory',
    })
  else if (kindOf(folder) === 'file')
    reader.report('data_dir', {
      code: 'bad-value',
      message: `data_dir ${JSON.stringify(folder)} is not a folder`,
      hint: 'specify a directory',
    })
  return folder
}

function socketMode(reader: SettingsReader): string {
  const mode = reader.text('unix_sockets.mode')
  if (!/^(0?[0-7]{3})?$/.test(mode)) {
    reader.report('unix_sockets.mode', {
      code: 'bad-value',
      message: `"mode" must be octal permissions, found ${JSON.stringify(mode)}`,
      hint: 'write e.g. "0660"',
    })
  }
  return mode
}

function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value)
    for (const member of Object.values(value)) deepFreeze(member)
  }
  return value
}
