import { hostPort } from '../../../lib/net/host-port.js'
import { join } from 'node:path'
import type { EtcdProcessOptions } from './options.js'
import { securityArguments, withoutSecurity, type PeerSecurity } from './peers/peer-security.js'
import type { EtcdStart } from './types.js'
import { isOlderMinor } from './version.js'

/*
 * Builds the command line and environment of the etcd process that a server runs.
 */

/** The socket's name in etcd's working directory. etcd 3.4 requires a unix URL to have a port and no path. */
export const socketName = 'client:0'

/**
 * Returns the member's data directory. The path appears on etcd's command line, which is how a running etcd is found.
 */
export const dataFolder = (directory: string): string => join(directory, 'data')

/** Returns the path of the member's bbolt database. */
export const databaseFile = (directory: string): string => join(dataFolder(directory), 'member', 'snap', 'db')

/** Returns `http://ip:port`, or `https://` if peer traffic is encrypted. IPv6 addresses are bracketed. */
export const peerUrlOf = (address: string, port: number, encrypted: boolean): string =>
  `${encrypted ? 'https' : 'http'}://${hostPort(address, port)}`

/**
 * Returns Raft's heartbeat interval and election timeout in ms. A dead leader is replaced after one to two election
 * timeouts, so the default multiplier 5 (800 ms) leaves 400 ms of the two-second failover target for the vote and
 * client retries. An election timeout of eight heartbeats tolerates a slow disk or a busy CPU. With heartbeats below 50
 * ms, scheduling delays on small machines trigger elections.
 */
export const raftTiming = (multiplier: number): { readonly heartbeat: number; readonly election: number } => ({
  heartbeat: Math.max(50, 20 * multiplier),
  election: Math.max(400, 160 * multiplier),
})

/**
 * Maximum transaction size. etcd 3.4 writes larger ones to its WAL, but on restart it rejects a record of 10 MiB or
 * more as corrupt (`maxWALEntrySizeLimit` in `wal/decoder.go`), which makes all of its data unusable.
 */
export const maxRequestBytes = 10 * 1024 * 1024 - 4096

/**
 * With its JSON gateway, which muster does not use, a stopping etcd 3.6 waits for its clients to close their watches
 * (`serve` in `embed/serve.go`). It would be killed before it has transferred its leadership.
 */
const noGatewayFlag = '--enable-grpc-gateway=false'

/**
 * Returns the flags for every etcd start. All other flags have etcd's defaults; only the peer port uses TCP.
 * `previousUrls` are this member's previous peer URLs, which others may still dial.
 */
export function baseArguments(
  options: EtcdProcessOptions,
  security: PeerSecurity,
  previousUrls: readonly string[],
  version: string,
): readonly string[] {
  const { directory, name, bindAddress, advertiseAddress, port, space, raftMultiplier } = options
  const { heartbeat, election } = raftTiming(raftMultiplier)
  // For Go, either wildcard means both families, but only this one also works on a machine without IPv6.
  const listenAddress = bindAddress === '::' ? '0.0.0.0' : bindAddress
  return [
    `--name=${name}`,
    `--data-dir=${dataFolder(directory)}`,
    // Other users cannot open the directory, and so cannot reach the socket.
    `--listen-client-urls=unix://${socketName}`,
    `--advertise-client-urls=unix://${socketName}`,
    `--listen-peer-urls=${[peerUrlOf(listenAddress, port, security.encrypted), ...previousUrls].join(',')}`,
    `--initial-advertise-peer-urls=${peerUrlOf(advertiseAddress, port, security.encrypted)}`,
    ...securityArguments(security, version),
    `--heartbeat-interval=${heartbeat}`,
    `--election-timeout=${election}`,
    // A partitioned member must not depose a working leader when it reconnects.
    '--pre-vote',
    `--quota-backend-bytes=${space.quota + space.headroom}`,
    // A watch that lags by half an hour reloads; no reader needs older revisions.
    '--auto-compaction-mode=periodic',
    '--auto-compaction-retention=30m',
    // Group commit nests hundreds of transactions in one.
    '--max-txn-ops=100000',
    `--max-request-bytes=${maxRequestBytes}`,
    // Take a Raft snapshot every 1,000 entries, far more often than by default: each entry holds a whole batch of
    // transactions, and entries since the last snapshot, plus 5,000 before it, stay in memory and are read on restart.
    '--snapshot-count=1000',
    // The strict check requires every voter to be connected for 5 s before the next can join, which slows cluster
    // formation. muster provides the same protection: it promotes a learner only once it has caught up, and checks the
    // quorum before a removal.
    '--strict-reconfig-check=false',
    ...(isOlderMinor(version, '3.6') ? [] : [noGatewayFlag]),
    // Log to stderr, which is redirected to a file, so that Go panics land in the same file.
    '--logger=zap',
    '--log-outputs=stderr',
    '--log-level=info',
  ]
}

/**
 * Returns the flags that only the first start needs. `token`, etcd's initial cluster token, distinguishes clusters
 * bootstrapped at the same address.
 */
export function initialArguments(
  { name: localName, advertiseAddress, port }: EtcdProcessOptions,
  { encrypted }: PeerSecurity,
  start: EtcdStart,
  token: string,
): readonly string[] {
  const url = peerUrlOf(advertiseAddress, port, encrypted)
  const self = `${localName}=${url}`
  switch (start.how) {
    case 'restart':
      // If etcd fails to list its WAL, it would otherwise delete the WAL and start a new cluster.
      return ['--initial-cluster-state=existing']
    case 'force-new-cluster':
      return ['--force-new-cluster']
    case 'bootstrap':
      return [
        `--initial-cluster=${self}`,
        '--initial-cluster-state=new',
        `--initial-cluster-token=${token}`,
        // A cluster that starts at a given revision needs a Raft snapshot at once, because that revision is not in its
        // log (see `data/first-revision.ts`). These flags override the earlier ones until etcd restarts, which it does
        // before it has peers. The short timeouts make it elect itself sooner.
        ...(start.revision === undefined
          ? []
          : ['--snapshot-count=1', '--heartbeat-interval=10', '--election-timeout=50']),
      ]
    case 'join': {
      // Members that have not started yet have no name. Any name works, since etcd compares only addresses.
      const others = start.members.filter(({ name, peerUrl }) => name !== localName && peerUrl !== url)
      return [
        `--initial-cluster=${[self, ...others.map(({ name, peerUrl }, index) => `${name === '' ? `unstarted-${index}` : name}=${peerUrl}`)].join(',')}`,
        '--initial-cluster-state=existing',
      ]
    }
  }
}

/**
 * Returns the flags for a database that lists this many learners. etcd 3.5 before 3.5.20 does not store the promotion
 * of a learner there. etcd 3.6 repairs that while it replays its log, but first exits if it finds more than one.
 */
export const learnerArguments = (storedLearners: number, version: string): readonly string[] =>
  storedLearners > 1 && !isOlderMinor(version, '3.6') ? [`--max-learners=${storedLearners}`] : []

/**
 * Whether a running etcd matches the `desired` flags. Ignores extra listen addresses, initial cluster flags and TLS
 * flags; servers change their TLS settings one at a time. Also ignores the flags that depend on etcd's version, since
 * the program may have been upgraded while it ran.
 */
export const hasSameFlags = (running: readonly string[], desired: readonly string[]): boolean =>
  comparableArguments(running) === comparableArguments(desired)

const comparableArguments = (args: readonly string[]): string =>
  withoutSecurity(args)
    .filter(arg => arg.startsWith('--') && !/^--initial-cluster|^--force-new-cluster/.test(arg))
    .filter(arg => arg !== noGatewayFlag && !arg.startsWith('--max-learners='))
    .map(arg => (arg.startsWith('--listen-peer-urls=') ? arg.replace(/,.*/, '') : arg))
    .sort()
    .join('\n')

/** Returns the value of `--flag=value`, or '' if the flag is absent. */
export const flagValue = (args: readonly string[], flag: string): string =>
  args.find(arg => arg.startsWith(`${flag}=`))?.slice(flag.length + 1) ?? ''

/** The machine that etcd runs on: its `architecture` as Node.js names it, and the `cores` available to this process. */
export interface EtcdMachine {
  readonly architecture: string
  readonly cores: number
}

/**
 * Returns etcd's environment. Drops `ETCD_*` variables, which would conflict with the flags, and web proxy variables,
 * which must not apply to Raft. Also drops `REQUEST_METHOD`: Go takes it as a sign of CGI and then rejects
 * `HTTP_PROXY`.
 * @param proxyPort the agent's loopback proxy for members whose address has changed; undefined if none is needed
 */
export function etcdEnvironment(
  env: NodeJS.ProcessEnv,
  proxyPort: number | undefined,
  { architecture, cores }: EtcdMachine,
): NodeJS.ProcessEnv {
  const inherited = Object.entries(env).filter(
    ([name]) => !/^ETCD_|^(https?|all|no)_proxy$|^REQUEST_METHOD$/i.test(name),
  )
  // etcd 3.4 does not start on some architectures unless this is set.
  const goArch = ({ arm64: 'arm64', arm: 'arm', ia32: '386', riscv64: 'riscv64' } as Readonly<Record<string, string>>)[
    architecture
  ]
  return {
    // Use half of the cores: etcd spreads small tasks over all its threads, and waking them costs more than the tasks.
    GOMAXPROCS: String(Math.max(1, Math.floor(cores / 2))),
    ...Object.fromEntries(inherited),
    ...(goArch !== undefined && { ETCD_UNSUPPORTED_ARCH: goArch }),
    ...(proxyPort !== undefined && {
      HTTP_PROXY: `http://127.0.0.1:${proxyPort}`,
      HTTPS_PROXY: `http://127.0.0.1:${proxyPort}`,
    }),
  }
}
