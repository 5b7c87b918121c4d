import { picked } from '../lib/data/picked.js'
import type { Fields } from '../lib/data/plain-data.js'
import type { Settings } from '../config/settings.js'

/** The fields that releases up to 0.7.0 returned, by group. Add none: a field that is released can never be removed. */
// oxfmt-ignore
const released = {
  topLevel: [
    'datacenter', 'primaryDatacenter', 'nodeName', 'nodeId', 'disableHostNodeId', 'nodeMeta', 'taggedAddresses',
    'dataDir', 'dev', 'server', 'engine', 'bootstrap', 'bootstrapExpect', 'domain', 'altDomain', 'bindAddr',
    'advertiseAddr', 'advertiseAddrWan', 'clientAddrs', 'recursors', 'defaultQueryTime', 'maxQueryTime',
    'sessionTtlMin', 'checkUpdateInterval', 'checkOutputMaxSize', 'discardCheckOutput', 'enableScriptChecks',
    'enableLocalScriptChecks', 'enableDebug', 'leaveOnTerminate', 'skipLeaveOnInterrupt', 'leaveDrainTime',
    'translateWanAddrs', 'pidFile', 'autoReloadConfig',
  ],
  addresses: ['dns', 'http', 'https'],
  unixSockets: ['user', 'group', 'mode'],
  ports: ['dns', 'http', 'https', 'server', 'serfLan', 'serfWan', 'grpc'],
  http: [
    'blockEndpoints', 'allowWriteHttpFrom', 'responseHeaders', 'allowedHosts', 'maxHeaderBytes', 'readHeaderTimeout',
    'readTimeout', 'writeTimeout', 'idleTimeout',
  ],
  limits: [
    'httpMaxConnsPerClient', 'kvMaxValueSize', 'txnMaxReqLen', 'txnMaxResponseBytes', 'httpMaxResponseBytes',
    'httpsHandshakeTimeout', 'rpcHandshakeTimeout', 'rpcRate', 'rpcMaxBurst',
  ],
  requestLimits: ['mode', 'readRate', 'writeRate'],
  log: ['level', 'json', 'file', 'rotateBytes', 'rotateDuration', 'rotateMaxFiles', 'syslog', 'syslogFacility'],
  telemetry: ['metricsPrefix', 'disableHostname', 'statsdAddress', 'dogstatsdAddr', 'dogstatsdTags'],
  ui: ['enabled', 'contentPath', 'dir'],
  cluster: [
    'startJoin', 'startJoinWan', 'retryJoin', 'retryJoinWan', 'retryInterval', 'retryIntervalWan', 'retryMax',
    'retryMaxWan', 'rejoinAfterLeave', 'reconnectTimeout', 'reconnectTimeoutWan', 'lanBind', 'wanBind',
    'lanAllowedCidrs', 'wanAllowedCidrs', 'rpcHoldTimeout', 'readLease', 'raftMultiplier', 'disableCoordinates',
    'disableRemoteExec', 'discoveryMaxStale', 'useStreamingBackend', 'rpcMaxConnsPerClient',
  ],
  autopilot: [
    'cleanupDeadServers', 'lastContactThreshold', 'maxTrailingLogs', 'minQuorum', 'serverStabilizationTime',
    'redundancyZoneTag', 'disableUpgradeMigration', 'upgradeVersionTag',
  ],
  etcd: ['endpoints', 'prefix', 'caFile', 'certFile', 'keyFile', 'user', 'password', 'program', 'quotaBytes'],
  dns: [
    'allowStale', 'maxStale', 'nodeTtl', 'serviceTtl', 'prefer', 'preferMinInstances', 'serveCritical', 'weighted',
    'onlyPassing', 'enableTruncate', 'udpAnswerLimit', 'udpAnswerSize', 'aRecordLimit', 'disableCompression',
    'recursorTimeout', 'recursorStrategy', 'enableAdditionalNodeMetaTxt',
  ],
  soa: ['refresh', 'retry', 'expire', 'minTtl'],
} as const

/**
 * The deprecated `settings` of `/v1/agent/config`: nested, with camelCase names.
 * @param settings with their secrets already hidden
 */
export function nestedSettings(settings: Settings): Fields {
  const { limits, cluster, dns } = settings
  return {
    ...picked(settings, released.topLevel),
    lone: settings.hasNoRole,
    addresses: picked(settings.addresses, released.addresses),
    unixSockets: picked(settings.unixSockets, released.unixSockets),
    ports: picked(settings.ports, released.ports),
    http: picked(settings.http, released.http),
    limits: { ...picked(limits, released.limits), requestLimits: picked(limits.requestLimits, released.requestLimits) },
    log: picked(settings.log, released.log),
    telemetry: picked(settings.telemetry, released.telemetry),
    ui: picked(settings.ui, released.ui),
    cluster: { ...picked(cluster, released.cluster), autopilot: picked(cluster.autopilot, released.autopilot) },
    etcd: picked(settings.etcd, released.etcd),
    dns: {
      ...picked(dns, released.dns),
      enableTruncate: dns.enableTruncate ?? true,
      soa: picked(dns.soa, released.soa),
    },
  }
}
