import { picked } from '../lib/data/picked.js'
import type { Fields } from '../lib/data/plain-data.js'
import type { Settings } from '../config/settings.js'

// oxfmt-ignore
const unchanged = [
  'datacenter', 'primaryDatacenter', 'nodeName', 'nodeId', 'disableHostNodeId', 'nodeMeta', 'taggedAddresses',
  'dataDir', 'dev', 'server', 'engine', 'bootstrap', 'bootstrapExpect', 'domain', 'altDomain', 'bindAddr',
  'advertiseAddr', 'advertiseAddrWan', 'clientAddrs', 'addresses', 'unixSockets', 'ports', 'recursors', 'http',
  'limits', 'defaultQueryTime', 'maxQueryTime', 'sessionTtlMin', 'checkUpdateInterval', 'checkOutputMaxSize',
  'discardCheckOutput', 'enableScriptChecks', 'enableLocalScriptChecks', 'enableDebug', 'leaveOnTerminate',
  'skipLeaveOnInterrupt', 'leaveDrainTime', 'translateWanAddrs', 'log', 'telemetry', 'pidFile', 'ui',
  'autoReloadConfig', 'cluster', 'etcd',
] as const

/**
 * The `settings` of `/v1/agent/config` in release 4b75d01: nested, with camelCase names.
 * @param settings with their secrets already hidden
 */
export const nestedSettings = (settings: Settings): Fields => ({
  ...picked(settings, unchanged),
  lone: settings.hasNoRole,
  dns: { ...settings.dns, enableTruncate: settings.dns.enableTruncate ?? true },
})
