import type { ServeCritical } from '../model/catalog/serve-critical.js'
import type { ConsulVersionName } from '../consul-version.js'
import type { AutopilotConfiguration } from '../model/catalog/autopilot.js'
import type { Duration } from '../lib/time/duration.js'
import type { AgentTls, ListenerTls } from '../lib/net/certificates/tls-settings.js'
import type { Locality } from '../model/catalog/locality.js'

/** The tokens that an agent uses for its own operations and for requests without a token. */
export type AgentToken = 'default' | 'agent' | 'agentRecovery' | 'replication' | 'configFileServiceRegistration' | 'dns'

export type ListenerKind = 'dns' | 'http' | 'https'

/**
 * The agent's runtime settings, resolved from defaults, files and flags, and frozen. Keys are the config keys in
 * camelCase; each is documented in schemas/agent.schema.json.
 */
export interface Settings {
  readonly datacenter: string
  readonly primaryDatacenter: string
  readonly nodeName: string
  /** '' means use the ID in the data directory, or generate one. */
  readonly nodeId: string
  readonly disableHostNodeId: boolean
  readonly nodeMeta: Readonly<Record<string, string>>
  /** Both strings are empty if none is configured. */
  readonly locality: Locality
  readonly consulVersion: ConsulVersionName
  readonly version: string
  /** Only the user-defined ones. The agent fills in lan, wan and their _ipv4/_ipv6 forms. */
  readonly taggedAddresses: Readonly<Record<string, string>>
  /** '' only with -dev. */
  readonly dataDir: string
  readonly dev: boolean
  /** The operator's consent to ports that admit other machines without a credential. `dev` implies it. */
  readonly insecure: boolean
  /** The addresses of such ports. */
  readonly insecurePorts: readonly string[]
  readonly server: boolean
  /**
   * The catalog's storage engine. `none`: a client agent, which queries servers. `etcd`: this server runs its own etcd
   * member, or is waiting to. `external`: a separately managed etcd.
   */
  readonly engine: 'memory' | 'lmdb' | 'etcd' | 'external' | 'none'
  /** No role is configured: the agent runs as a single server, and becomes a client agent when it joins others. */
  readonly hasNoRole: boolean
  /** `pending`: the agent must enroll with a join token, and until then is a client agent that contacts no one. */
  readonly enrollment: 'none' | 'pending' | 'done'
  readonly joinTokenFile: string
  /** '' if `node_name` is set. It differs from the node name if the agent retains the name of its tokens. */
  readonly hostName: string
  readonly bootstrap: boolean
  readonly bootstrapExpect: number
  readonly domain: string
  /** '' for none. Domains are lowercase, without a trailing dot. */
  readonly altDomain: string
  readonly bindAddr: string
  /** Never a wildcard. */
  readonly advertiseAddr: string
  readonly advertiseAddrWan: string
  /** The agent advertises loopback only until the machine has an address on which DNS serves other machines. */
  readonly awaitsAddress: boolean
  readonly clientAddrs: readonly string[]
  /** Bind addresses per listener. `http` and `https` entries may be `unix:///path`. */
  readonly addresses: {
    readonly dns: readonly string[]
    readonly http: readonly string[]
    readonly https: readonly string[]
  }
  /** The address settings in `addresses` as they are written, and whether a template in one found no address. */
  readonly writtenAddresses: Readonly<Record<ListenerKind, { readonly text: string; readonly isPending: boolean }>>
  readonly unixSockets: { readonly user: string; readonly group: string; readonly mode: string }
  /** 0 picks a free port; -1 disables the listener. */
  readonly ports: {
    readonly dns: number
    readonly http: number
    readonly https: number
    readonly server: number
    readonly serfLan: number
    readonly serfWan: number
    readonly grpc: number
  }
  readonly dns: {
    readonly allowStale: boolean
    readonly maxStale: Duration
    readonly nodeTtl: Duration
    /** By exact name, `prefix*` or `*`. */
    readonly serviceTtl: Readonly<Record<string, Duration>>
    /** These four have keys like those of `serviceTtl`, in lowercase. */
    readonly prefer: Readonly<Record<string, 'node' | 'zone' | 'off'>>
    readonly preferMinInstances: Readonly<Record<string, number>>
    readonly serveCritical: Readonly<Record<string, ServeCritical>>
    readonly weighted: Readonly<Record<string, boolean>>
    readonly onlyPassing: boolean
    /** If unset, the DNS server's default truncation rules apply. */
    readonly enableTruncate: boolean | undefined
    readonly udpAnswerLimit: number
    /** Bytes, 512 to 65535. */
    readonly udpAnswerSize: number
    readonly aRecordLimit: number
    readonly disableCompression: boolean
    readonly recursorTimeout: Duration
    readonly recursorStrategy: 'sequential' | 'random'
    readonly enableAdditionalNodeMetaTxt: boolean
    /** In seconds. If `minTtl` is unset, the DNS server chooses it based on the client. */
    readonly soa: {
      readonly refresh: number
      readonly retry: number
      readonly expire: number
      readonly minTtl: number | undefined
    }
  }
  /** `ip:port`, IPv6 in brackets. */
  readonly recursors: readonly string[]
  readonly http: {
    readonly blockEndpoints: readonly string[]
    /** CIDRs; empty allows all. */
    readonly allowWriteHttpFrom: readonly string[]
    readonly responseHeaders: Readonly<Record<string, string>>
    /** Lowercase host names that browsers may use. A leading dot matches all subdomains. */
    readonly allowedHosts: readonly string[]
    readonly maxHeaderBytes: number
    /** For each of the timeouts, 0 means none. */
    readonly readHeaderTimeout: Duration
    readonly readTimeout: Duration
    readonly writeTimeout: Duration
    readonly idleTimeout: Duration
  }
  readonly limits: {
    readonly httpMaxConnsPerClient: number
    readonly kvMaxValueSize: number
    readonly txnMaxReqLen: number
    readonly txnMaxResponseBytes: number
    readonly httpMaxResponseBytes: number
    readonly httpsHandshakeTimeout: Duration
    readonly rpcHandshakeTimeout: Duration
    readonly rpcRate: number
    readonly rpcMaxBurst: number
    /** Rates are per second; a negative one means no limit. */
    readonly requestLimits: {
      readonly mode: 'disabled' | 'permissive' | 'enforcing'
      readonly readRate: number
      readonly writeRate: number
    }
  }
  readonly tls: {
    readonly https: ListenerTls
    /** For RPC between agents. Checks use its files if {@link enableAgentTlsForChecks} is set. */
    readonly internalRpc: AgentTls
    readonly enableAgentTlsForChecks: boolean
    /** The default name that those checks expect in a certificate. */
    readonly serverName: string
  }
  /**
   * Client agents without certificate files authenticate through {@link encryption}; `tls` enables that on this agent.
   */
  readonly autoEncrypt: { readonly tls: boolean; readonly allowTls: boolean }
  /** How agents authenticate each other. */
  readonly encryption: {
    /** A secret key or join key. If '', RPCs between agents are plaintext. */
    readonly encrypt: string
    readonly encryptVerifyIncoming: boolean
    readonly encryptVerifyOutgoing: boolean
    /** Keep keys in memory only. */
    readonly disableKeyringFile: boolean
  }
  readonly acl: {
    readonly enabled: boolean
    readonly defaultPolicy: 'allow' | 'deny'
    /** Applies on a client agent while no server responds. */
    readonly downPolicy: 'allow' | 'deny' | 'extend-cache' | 'async-cache'
    /** How long a client agent caches a token's permissions. */
    readonly ttl: Duration
    readonly enableKeyListPolicy: boolean
    /** Whether a secondary datacenter also replicates tokens from the primary. */
    readonly enableTokenReplication: boolean
    /**
     * Which agent tokens set over the API are persisted across restarts. By default, only those whose request specifies
     * it.
     */
    readonly tokenPersistence: 'all' | 'on-request' | 'none'
    /** Secrets; '' for none. */
    readonly tokens: Readonly<Record<AgentToken | 'initialManagement', string>>
  }
  /** Rate limit for updates of one view, per second; -1 is unlimited. */
  readonly cache: { readonly entryFetchRate: number; readonly entryFetchMaxBurst: number }
  readonly defaultQueryTime: Duration
  readonly maxQueryTime: Duration
  readonly sessionTtlMin: Duration
  readonly checkUpdateInterval: Duration
  readonly checkOutputMaxSize: number
  readonly discardCheckOutput: boolean
  readonly enableProxyForChecks: boolean
  readonly externalNodes: { readonly runCatalogChecks: boolean }
  readonly enableScriptChecks: boolean
  readonly enableLocalScriptChecks: boolean
  readonly enableDebug: boolean
  readonly leaveOnTerminate: boolean
  readonly skipLeaveOnInterrupt: boolean
  readonly restartGrace: Duration
  readonly leaveAfterRestartGrace: boolean
  readonly leaveDrainTime: Duration
  readonly translateWanAddrs: boolean
  readonly log: {
    readonly level: 'trace' | 'debug' | 'info' | 'warn' | 'error'
    readonly json: boolean
    /** '' for none. */
    readonly file: string
    readonly rotateBytes: number
    readonly rotateDuration: Duration
    readonly rotateMaxFiles: number
    readonly syslog: boolean
    readonly syslogFacility: string
  }
  readonly telemetry: {
    readonly metricsPrefix: string
    readonly disableHostname: boolean
    /** `host:port` of the metrics sink; '' for none. */
    readonly statsdAddress: string
    readonly dogstatsdAddr: string
    readonly dogstatsdTags: readonly string[]
  }
  readonly pidFile: string
  /**
   * The web UI. `contentPath` starts and ends with a slash. `dir` is a directory with a custom UI; '' for the built-in
   * one.
   */
  readonly ui: { readonly enabled: boolean; readonly contentPath: string; readonly dir: string }
  readonly autoReloadConfig: boolean
  readonly rejectApiOverrides: boolean
  readonly cluster: {
    readonly startJoin: readonly string[]
    readonly startJoinWan: readonly string[]
    /** Addresses and auto-join lookups, which may hold secrets. The same goes for `retryJoinWan`. */
    readonly retryJoin: readonly string[]
    readonly retryJoinWan: readonly string[]
    readonly retryInterval: Duration
    readonly retryIntervalWan: Duration
    /** 0 means unlimited. */
    readonly retryMax: number
    readonly retryMaxWan: number
    readonly rejoinAfterLeave: boolean
    /** How long a failed member stays listed. */
    readonly reconnectTimeout: Duration
    readonly reconnectTimeoutWan: Duration
    /** Bind addresses of the cluster port and the WAN port. */
    readonly lanBind: string
    readonly wanBind: string
    /** CIDRs allowed to connect to the cluster port and the WAN port; empty allows all. */
    readonly lanAllowedCidrs: readonly string[]
    readonly wanAllowedCidrs: readonly string[]
    /** How long requests wait for a leader. */
    readonly rpcHoldTimeout: Duration
    /** 1 to 10: scales Raft's heartbeat and election times; 5 is Consul's default. */
    readonly raftMultiplier: number
    /** Whether this server may acquire the read lease. */
    readonly readLease: boolean
    readonly disableCoordinates: boolean
    readonly disableRemoteExec: boolean
    /**
     * If above 0, catalog and health reads without a consistency mode are served as `stale` while the state is at most
     * this old.
     */
    readonly discoveryMaxStale: Duration
    /** Whether a client agent serves blocking queries from live views. */
    readonly useStreamingBackend: boolean
    readonly rpcMaxConnsPerClient: number
    /** Initial autopilot configuration. Afterwards the one in the store applies. */
    readonly autopilot: AutopilotConfiguration
  }
  readonly sources: {
    readonly docker: {
      readonly enabled: boolean
      /** '' means DOCKER_HOST, or else the standard socket. */
      readonly host: string
      readonly registerAll: boolean
      readonly internal: boolean
      readonly tags: readonly string[]
      readonly token: string
    }
  }
  /** Scheduled snapshots; `directory` is '' for none. */
  readonly snapshots: { readonly directory: string; readonly interval: Duration; readonly retain: number }
  readonly changeLog: {
    readonly enabled: boolean
    readonly maxBytes: number
    readonly maxAge: Duration
    readonly keyPrefixes: readonly string[]
  }
  /** The Consul cluster to mirror during a migration; `address` is '' for none. `caFile` is a path. */
  readonly mirror: {
    readonly address: string
    readonly token: string
    readonly caFile: string
    /** Prefixes of the keys to mirror; '' matches all. */
    readonly kvPrefixes: readonly string[]
    readonly kvExclude: readonly string[]
    readonly export: boolean
    readonly allowUnprotected: boolean
  }
  /** Settings for the agent's own etcd or an external one. File settings are paths. */
  readonly etcd: {
    /** `http(s)://host:port`; empty unless `engine` is `external`. */
    readonly endpoints: readonly string[]
    /** Prepended to every key, so that several clusters can share one etcd. */
    readonly prefix: string
    readonly caFile: string
    readonly certFile: string
    readonly keyFile: string
    readonly user: string
    readonly password: string
    /** The etcd executable that a server runs. A bare name is looked up on PATH. */
    readonly program: string
    /** The size of the agent's own etcd at which applications' writes are rejected, in bytes. */
    readonly quotaBytes: number
  }
}

/** Whether the catalog is stored only in this process, and so is available as soon as the agent starts. */
export const isSingleServer = ({ engine }: Pick<Settings, 'engine'>): boolean =>
  engine === 'memory' || engine === 'lmdb'

/** Whether the operator accepts that other machines get in without a credential. */
export const hasConsent = ({ insecure, dev }: Pick<Settings, 'insecure' | 'dev'>): boolean => insecure || dev

export const deniesByDefault = ({ acl }: Pick<Settings, 'acl'>): boolean => acl.enabled && acl.defaultPolicy === 'deny'

/** Whether ACLs are replicated from another datacenter. */
export const isSecondary = ({
  datacenter,
  primaryDatacenter,
}: Pick<Settings, 'datacenter' | 'primaryDatacenter'>): boolean => datacenter !== primaryDatacenter
