import type { Merged } from '../combine/merge.js'
import type { InterfaceAddress } from './interface-address.js'
import { resolveAcl } from './acl.js'
import { resolveAddresses } from './addresses.js'
import { resolveCache, resolveCluster } from './cluster.js'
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
import { resolvePorts } from './ports.js'
import { SettingsReader } from './settings-reader.js'
import { resolveEncryption } from './encryption.js'
import { resolveTls } from './tls.js'
import { resolveChangeLog } from './change-log.js'
import { isSingleServer } from '../mode.js'
import { mayOpenClusterPorts } from './cluster-consent.js'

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

export type StatedSettings = ReturnType<typeof resolveStated>['stated']

/** Reads every setting. The rules that concern several of them apply afterwards, and also report to `reader`. */
export function resolveStated(merged: Merged, environment: Environment) {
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
    /** How agents authenticate each other. */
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
  const stated = {
    ...identity,
    ...security,
    /** '' if `node_name` is set. It differs from the node name if the agent retains the name of its tokens. */
    hostName: written.text('node_name') === '' ? environment.hostname : '',
    ...mode,
    ...addresses,
    ...resolveChecks(reader),
    defaultQueryTime: reader.duration('default_query_time'),
    maxQueryTime: reader.duration('max_query_time'),
    sessionTtlMin: reader.duration('session_ttl_min'),
    leaveDrainTime: reader.duration('performance.leave_drain_time'),
    ...resolveShutdown(reader, mode),
    /** 0 picks a free port; -1 disables the listener. */
    ports,
    /** '' only with -dev. */
    dataDir,
    /** `pending`: the agent must enroll with a join token, and until then is a client agent that contacts no one. */
    enrollment: enrolled.state,
    joinTokenFile: reader.text('join_token_file'),
    unixSockets: resolveUnixSockets(reader),
    dns: resolveDns(reader, identity),
    /** `ip:port`, IPv6 in brackets. */
    recursors: resolveRecursors(reader, environment.interfaces),
    http: resolveHttp(reader),
    limits: resolveLimits(reader),
    /** Rate limit for updates of one view, per second; -1 is unlimited. */
    cache: resolveCache(reader),
    /** Client agents without certificate files authenticate through `encryption`; `tls` enables that here. */
    autoEncrypt: { tls: reader.flag('auto_encrypt.tls'), allowTls: reader.flag('auto_encrypt.allow_tls') },
    acl: resolveAcl(reader),
    translateWanAddrs: reader.flag('translate_wan_addrs'),
    log: resolveLog(reader),
    telemetry: resolveTelemetry(reader),
    pidFile: reader.text('pid_file'),
    enableDebug: reader.flag('enable_debug'),
    /**
     * The web UI. `contentPath` starts and ends with a slash. `dir` is a directory with a custom UI; '' for the
     * built-in one.
     */
    ui: resolveUi(reader, mode, addresses.addresses),
    autoReloadConfig: reader.flag('auto_reload_config'),
    rejectApiOverrides: reader.flag('reject_api_overrides'),
    cluster: resolveCluster(reader, addresses, environment.interfaces),
    /** Settings for the agent's own etcd or an external one. File settings are paths. */
    etcd: resolveEtcd(reader),
    /** Scheduled snapshots; `directory` is '' for none. */
    snapshots: resolveSnapshots(reader, { server: mode.server, dev: environment.dev }),
    changeLog: resolveChangeLog(reader, mode),
    /** The Consul cluster to mirror during a migration; `address` is '' for none. `caFile` is a path. */
    mirror: resolveMirror(reader, mode),
    sources: resolveSources(reader),
  }
  return { stated, hasKey, reader, earlierDiagnostics: written.diagnostics }
}

const resolveUnixSockets = (reader: SettingsReader) => ({
  user: reader.text('unix_sockets.user'),
  group: reader.text('unix_sockets.group'),
  mode: socketMode(reader),
})

const resolveLimits = (reader: SettingsReader) => ({
  httpMaxConnsPerClient: reader.number('limits.http_max_conns_per_client'),
  kvMaxValueSize: reader.number('limits.kv_max_value_size'),
  txnMaxReqLen: reader.number('limits.txn_max_req_len'),
  txnMaxResponseBytes: reader.number('limits.txn_max_response_bytes'),
  httpMaxResponseBytes: reader.number('limits.http_max_response_bytes'),
  httpsHandshakeTimeout: reader.duration('limits.https_handshake_timeout'),
  rpcHandshakeTimeout: reader.duration('limits.rpc_handshake_timeout'),
  rpcRate: reader.number('limits.rpc_rate'),
  rpcMaxBurst: reader.number('limits.rpc_max_burst'),
  /** Rates are per second; a negative one means no limit. */
  requestLimits: resolveRequestLimits(reader),
})

function resolveChecks(reader: SettingsReader) {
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
