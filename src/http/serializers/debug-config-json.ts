import { withoutLookupSecrets } from '../../auto-join/index.js'
import { hostPort } from '../../lib/net/host-port.js'
import { formatDuration, type Duration } from '../../lib/time/duration.js'
import { tlsVersions } from '../../lib/net/certificates/tls-settings.js'
import { consulVersions } from '../../consul-version.js'
import type { Settings } from '../../config/index.js'
import type { DebugConfigJson } from '../../model/api/agent.js'

/**
 * `DebugConfig` in `/v1/agent/self`: the effective settings with Consul 1.10's names and formats, since clients read
 * the domain, ports and addresses from it. Omits secrets and settings that do not apply to muster.
 */
export const debugConfigJson = (settings: Settings, nodeId: string): Required<DebugConfigJson> => ({
  ...agentJson(settings, nodeId),
  ...dnsJson(settings),
  ...httpJson(settings),
  ...tlsJson(settings),
  ...clusterJson(settings),
})

function agentJson(settings: Settings, nodeId: string) {
  const { log, telemetry, ui, unixSockets } = settings
  return {
    ACLsEnabled: settings.acl.enabled,
    AutoReloadConfig: settings.autoReloadConfig,
    CheckOutputMaxSize: settings.checkOutputMaxSize,
    CheckUpdateInterval: formatDuration(settings.checkUpdateInterval),
    ConnectEnabled: false,
    DataDir: settings.dataDir,
    Datacenter: settings.datacenter,
    DevMode: settings.dev,
    DisableHostNodeID: settings.disableHostNodeId,
    DiscardCheckOutput: settings.discardCheckOutput,
    EnableDebug: settings.enableDebug,
    EnableLocalScriptChecks: settings.enableLocalScriptChecks,
    EnableRemoteScriptChecks: settings.enableScriptChecks,
    KVMaxValueSize: settings.limits.kvMaxValueSize,
    LeaveDrainTime: formatDuration(settings.leaveDrainTime),
    LeaveOnTerm: settings.leaveOnTerminate,
    Logging: {
      EnableSyslog: log.syslog,
      LogFilePath: log.file,
      LogJSON: log.json,
      LogLevel: log.level.toUpperCase(),
      LogRotateBytes: log.rotateBytes,
      LogRotateDuration: formatDuration(log.rotateDuration),
      LogRotateMaxFiles: log.rotateMaxFiles,
      SyslogFacility: log.syslogFacility,
    },
    NodeID: nodeId,
    NodeMeta: settings.nodeMeta,
    NodeName: settings.nodeName,
    PidFile: settings.pidFile,
    PrimaryDatacenter: settings.primaryDatacenter,
    ServerMode: settings.server,
    SessionTTLMin: formatDuration(settings.sessionTtlMin),
    SkipLeaveOnInt: settings.skipLeaveOnInterrupt,
    Telemetry: { DisableHostname: telemetry.disableHostname, MetricsPrefix: telemetry.metricsPrefix },
    TranslateWANAddrs: settings.translateWanAddrs,
    TxnMaxReqLen: settings.limits.txnMaxReqLen,
    UIConfig: { ContentPath: ui.contentPath, Enabled: ui.enabled },
    UnixSocketGroup: unixSockets.group,
    UnixSocketMode: unixSockets.mode,
    UnixSocketUser: unixSockets.user,
    Version: consulVersions[settings.consulVersion].reported,
  }
}

function dnsJson({ dns, domain, altDomain, addresses, ports, recursors }: Settings) {
  const { soa } = dns
  return {
    DNSARecordLimit: dns.aRecordLimit,
    DNSAddrs: [...listeners('tcp', addresses.dns, ports.dns), ...listeners('udp', addresses.dns, ports.dns)],
    DNSAllowStale: dns.allowStale,
    DNSAltDomain: altDomain === '' ? '' : `${altDomain}.`,
    DNSDisableCompression: dns.disableCompression,
    DNSDomain: `${domain}.`,
    DNSEnableTruncate: dns.enableTruncate ?? false,
    DNSMaxStale: formatDuration(dns.maxStale),
    DNSNodeMetaTXT: dns.enableAdditionalNodeMetaTxt,
    DNSNodeTTL: formatDuration(dns.nodeTtl),
    DNSOnlyPassing: dns.onlyPassing,
    DNSPort: ports.dns,
    DNSRecursorTimeout: formatDuration(dns.recursorTimeout),
    DNSRecursors: recursors,
    DNSSOA: { Expire: soa.expire, Minttl: soa.minTtl ?? 0, Refresh: soa.refresh, Retry: soa.retry },
    DNSServiceTTL: formatDurations(dns.serviceTtl),
    DNSUDPAnswerLimit: dns.udpAnswerLimit,
  }
}

function httpJson(settings: Settings): Readonly<Record<string, unknown>> {
  const { http, limits, addresses, ports } = settings
  return {
    AllowWriteHTTPFrom: http.allowWriteHttpFrom,
    ClientAddrs: settings.clientAddrs,
    DefaultQueryTime: formatDuration(settings.defaultQueryTime),
    GRPCAddrs: [],
    GRPCPort: -1,
    HTTPAddrs: listeners('tcp', addresses.http, ports.http),
    HTTPBlockEndpoints: http.blockEndpoints,
    HTTPMaxConnsPerClient: limits.httpMaxConnsPerClient,
    HTTPMaxHeaderBytes: http.maxHeaderBytes,
    HTTPPort: ports.http,
    HTTPResponseHeaders: http.responseHeaders,
    HTTPSAddrs: listeners('tcp', addresses.https, ports.https),
    HTTPSPort: ports.https,
    MaxQueryTime: formatDuration(settings.maxQueryTime),
    SessionTTLMin: formatDuration(settings.sessionTtlMin),
  }
}

/** The file and version fields describe the HTTPS API. */
const tlsJson = ({ tls, limits, encryption, autoEncrypt }: Settings): Readonly<Record<string, unknown>> => ({
  AutoEncryptAllowTLS: autoEncrypt.allowTls,
  AutoEncryptTLS: autoEncrypt.tls,
  CAFile: tls.https.caFile,
  CAPath: tls.https.caPath,
  CertFile: tls.https.certFile,
  EnableAgentTLSForChecks: tls.enableAgentTlsForChecks,
  EncryptKey: 'hidden',
  EncryptVerifyIncoming: encryption.encryptVerifyIncoming,
  EncryptVerifyOutgoing: encryption.encryptVerifyOutgoing,
  HTTPSHandshakeTimeout: formatDuration(limits.httpsHandshakeTimeout),
  KeyFile: 'hidden',
  ServerName: tls.serverName,
  TLSMinVersion: Object.entries(tlsVersions).find(([, version]) => version === tls.https.tlsMinVersion)?.[0],
  VerifyIncoming: tls.https.verifyIncoming && tls.internalRpc.verifyIncoming,
  VerifyIncomingHTTPS: tls.https.verifyIncoming,
  VerifyIncomingRPC: tls.internalRpc.verifyIncoming,
  VerifyOutgoing: tls.internalRpc.verifyOutgoing,
  VerifyServerHostname: tls.internalRpc.verifyServerHostname,
})

function clusterJson(settings: Settings): Readonly<Record<string, unknown>> {
  const { cluster, ports, advertiseAddr, advertiseAddrWan } = settings
  return {
    AdvertiseAddrLAN: advertiseAddr,
    AdvertiseAddrWAN: advertiseAddrWan,
    BindAddr: settings.bindAddr,
    Bootstrap: settings.bootstrap,
    BootstrapExpect: settings.bootstrapExpect,
    DisableCoordinates: cluster.disableCoordinates,
    DisableRemoteExec: cluster.disableRemoteExec,
    DiscoveryMaxStale: formatDuration(cluster.discoveryMaxStale),
    UseStreamingBackend: cluster.useStreamingBackend,
    RaftProtocol: 3,
    RPCAdvertiseAddr: address('tcp', advertiseAddr, ports.server),
    RPCBindAddr: address('tcp', settings.bindAddr, ports.server),
    RPCHoldTimeout: formatDuration(cluster.rpcHoldTimeout),
    RPCMaxConnsPerClient: cluster.rpcMaxConnsPerClient,
    ReconnectTimeoutLAN: formatDuration(cluster.reconnectTimeout),
    ReconnectTimeoutWAN: formatDuration(cluster.reconnectTimeoutWan),
    RejoinAfterLeave: cluster.rejoinAfterLeave,
    RetryJoinIntervalLAN: formatDuration(cluster.retryInterval),
    RetryJoinIntervalWAN: formatDuration(cluster.retryIntervalWan),
    RetryJoinLAN: cluster.retryJoin.map(withoutLookupSecrets),
    RetryJoinMaxAttemptsLAN: cluster.retryMax,
    RetryJoinMaxAttemptsWAN: cluster.retryMaxWan,
    RetryJoinWAN: cluster.retryJoinWan.map(withoutLookupSecrets),
    SerfAdvertiseAddrLAN: address('tcp', advertiseAddr, ports.serfLan),
    SerfAdvertiseAddrWAN: ports.serfWan < 0 ? null : address('tcp', advertiseAddrWan, ports.serfWan),
    SerfAllowedCIDRsLAN: cluster.lanAllowedCidrs,
    SerfAllowedCIDRsWAN: cluster.wanAllowedCidrs,
    SerfBindAddrLAN: address('tcp', cluster.lanBind, ports.serfLan),
    SerfBindAddrWAN: ports.serfWan < 0 ? null : address('tcp', cluster.wanBind, ports.serfWan),
    SerfPortLAN: ports.serfLan,
    SerfPortWAN: ports.serfWan,
    ServerPort: ports.server,
    StartJoinAddrsLAN: cluster.startJoin,
    StartJoinAddrsWAN: cluster.startJoinWan,
    TaggedAddresses: { lan: advertiseAddr, wan: advertiseAddrWan, ...settings.taggedAddresses },
  }
}

/**
 * Formats listen addresses as Go does: `tcp://127.0.0.1:8500`, `unix:///path`. Omits IP addresses if the port is
 * disabled.
 */
const listeners = (network: 'tcp' | 'udp', hosts: readonly string[], port: number): readonly string[] =>
  hosts
    .filter(host => port >= 0 || host.startsWith('unix://'))
    .map(host => (host.startsWith('unix://') ? host : address(network, host, port)))

const address = (network: 'tcp' | 'udp', host: string, port: number): string => `${network}://${hostPort(host, port)}`

const formatDurations = (durations: Readonly<Record<string, Duration>>): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(durations).map(([name, duration]) => [name, formatDuration(duration)]))
