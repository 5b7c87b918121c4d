import { crashedInStorage, startsCrashReport } from './go-crash.js'
import { lineText, type EtcdLine } from './log-line.js'

/*
 * Classifies an exit of the etcd process from its last log lines, to decide whether to restart it.
 */

/**
 * Why etcd exited. `removed`: its cluster removed it. `permanent`: it would fail the same way until an operator
 * intervenes. `crash`: a restart may help. `damaged`: like `permanent`, but caused by its data. `reason` and `hint` are
 * for the operator.
 */
export interface ExitCause {
  readonly kind: 'removed' | 'permanent' | 'damaged' | 'crash'
  readonly reason: string
  readonly hint: string | undefined
  /** Set for a crash that the machine has caused: a full, read-only or broken disk, or a lack of resources. */
  readonly machineFailure?: 'disk' | 'resources'
}

/**
 * The agent stopped etcd because its directory was moved or replaced: etcd would acknowledge writes that are lost at
 * the next start.
 */
export const directoryLostCause: ExitCause = {
  kind: 'permanent',
  reason: 'its directory was removed, moved away or replaced while it was running, so further writes would be lost',
  hint: 'put the directory back and restart the agent; if the directory is lost, restart the agent and the server rejoins its cluster as a new member',
}

interface ExitPattern {
  readonly regex: RegExp
  readonly kind: 'permanent' | 'damaged' | 'crash'
  readonly reason: string
  readonly hint: string
  readonly machineFailure?: 'disk' | 'resources'
}

/** What etcd logs when it learns that its cluster has removed it. */
const removalPattern =
  /data-dir used by this member must be removed|server error: the member has been permanently removed from the cluster/

/**
 * Whether a line results from the member's removal. etcd then exits, sometimes with a panic because it cannot find
 * itself in the member list.
 */
export const indicatesRemoval = (line: EtcdLine): boolean =>
  /permanently removed from the cluster|failed to find local ID in cluster members/.test(lineText(line))

const joinFailure = 'cannot fetch cluster info from peer urls'

const diskFullPattern: ExitPattern = {
  regex: /no space left on device|disk quota exceeded/i,
  kind: 'crash',
  reason: 'the disk is full',
  hint: 'free up space on the disk of the data directory; etcd restarts automatically',
  machineFailure: 'disk',
}

const damagedPattern: ExitPattern = {
  regex:
    /crc mismatch|cannot use none as id|failed to read WAL|failed to (?:recover|find|load).*snapshot|snapshot.*(?:corrupt|missing)|invalid database|page .* already freed|freelist|unexpected EOF|walpb:|wal: |snap: |tocommit\(\d+\) is out of range|freepages: failed to get all|assertion failed: page|failed to open database: (?:checksum error|version mismatch|file size too small)|failed to unmarshal (?:mvccpb|lease)|range failed to find revision pair/i,
  kind: 'damaged',
  reason: 'its data is damaged',
  hint: 'if the other servers have a leader, this one moves its data aside and rejoins automatically. Otherwise, continue with the servers whose data is intact by listing them in raft/peers.json. If there are none, move the "etcd" folder out of each data directory, create the empty file start-empty there, restart the servers and restore the last snapshot from before the damage with "muster snapshot restore"',
}

/** etcd reports these errors with the same messages as damage, such as "failed to read WAL". */
const machinePatterns: readonly ExitPattern[] = [
  diskFullPattern,
  {
    regex:
      /read-only file system|input\/output error|remote I\/O error|stale (?:NFS )?file handle|transport endpoint is not connected|no such device|device not configured|no locks available/i,
    kind: 'crash',
    reason: 'the disk is read-only or broken',
    hint: 'check the kernel log for disk errors, and mount the file system read-write again; etcd restarts automatically',
    machineFailure: 'disk',
  },
  {
    regex: /too many open files/i,
    kind: 'crash',
    reason: 'it cannot open more files',
    hint: 'raise the limit of open files of the agent (LimitNOFILE) and restart it, or that of the machine (fs.file-max); etcd restarts automatically',
    machineFailure: 'resources',
  },
  {
    regex: /cannot allocate memory|out of memory|failed to reserve .*memory|pthread_create failed|newosproc/i,
    kind: 'crash',
    reason: 'it has run out of memory or threads',
    hint: 'free up memory, or raise the limits of the agent (MemoryMax, LimitAS, TasksMax); etcd restarts automatically',
    machineFailure: 'resources',
  },
]

/** The first match wins, so a full disk is reported as the cause even if it also damaged a file. */
const patterns: readonly ExitPattern[] = [
  ...machinePatterns,
  {
    regex: /bind: address already in use/,
    kind: 'crash',
    reason: 'its port is in use by another program',
    hint: 'stop that program, or choose another ports.server',
  },
  {
    regex: /bind: cannot assign requested address/,
    kind: 'crash',
    reason: 'its listen address does not belong to this machine',
    hint: 'set bind_addr to an address of this machine',
  },
  {
    regex: /permission denied|operation not permitted/i,
    kind: 'permanent',
    reason: 'it has no permission to use its files',
    hint: 'make the data directory and its contents writable by the user that runs the agent, for example with chown -R',
  },
  {
    regex: /flag provided but not defined|unknown flag|invalid value .* for flag/,
    kind: 'permanent',
    reason: 'this etcd version does not support the required flags',
    hint: 'use etcd 3.4 or 3.5: apt-get install etcd-server',
  },
  {
    regex: /cannot be downgraded|invalid downgrade|incompatible with current running cluster/,
    kind: 'permanent',
    reason: 'its version is older than that of its cluster',
    hint: 'install the minor version of etcd that the other servers run; etcd cannot be downgraded',
  },
  damagedPattern,
  {
    regex:
      /member count is unequal|error validating peerURLs|mismatched cluster ID|unmatched member while checking PeerURLs/,
    kind: 'permanent',
    reason: 'the cluster does not expect it at this address',
    hint: 'it must join the cluster again',
  },
  {
    regex: new RegExp(joinFailure),
    kind: 'crash',
    reason: 'no member of the cluster responds',
    hint: 'check that port 8300 (ports.server) is open between the servers',
  },
]

const killedPattern: Omit<ExitPattern, 'regex'> = {
  kind: 'crash',
  reason: 'it was killed, possibly for lack of memory',
  hint: 'check the kernel log for the OOM killer; etcd restarts automatically',
  machineFailure: 'resources',
}

/**
 * Whether damage may be a failed read. bbolt reports one as an invalid database, or gets SIGBUS from its memory map, as
 * it does for a truncated file.
 */
export const mayBeReadError = (lines: readonly EtcdLine[]): boolean =>
  lines.some(line => /invalid database|\[signal SIGBUS/.test(lineText(line)))

export const unreadableCause: ExitCause = {
  kind: 'crash',
  reason: 'it cannot read its database',
  hint: 'check the kernel log for disk errors; etcd restarts automatically',
  machineFailure: 'disk',
}

/** Whether etcd tried to join a cluster, which on a restart means that it has failed to list its WAL. */
export const failedToJoin = (lines: readonly EtcdLine[]): boolean =>
  lines.some(line => lineText(line).includes(joinFailure))

const maxErrorLines = 5

/**
 * Determines why etcd exited from its last log lines and exit status. `isDiskFull` is whether the disk is, or just was,
 * too full for etcd to repair a truncated write.
 */
export function explainExit(
  lines: readonly EtcdLine[],
  code: number | undefined,
  signal: string | undefined,
  isDiskFull = false,
): ExitCause {
  const texts = lines.map(lineText)
  if (texts.some(text => removalPattern.test(text)))
    return { kind: 'removed', reason: 'its cluster has removed it', hint: undefined }
  const exitText =
    signal !== undefined
      ? `it was terminated by ${signal}`
      : code !== undefined
        ? `it exited with code ${code}`
        : 'it exited'
  const last = lines.findLast(({ level }) => level === 'error')
  // The Go runtime prints the error before its long list of goroutines.
  const errorLine = lines.find(startsCrashReport) ?? last
  const detail = errorLine === undefined ? '' : `: ${lineText(errorLine).slice(0, 500)}`
  // Ignore warnings, which are never fatal: a warning about a lost connection looks like one about a damaged file.
  const fatalLines = lines
    .filter(({ level, message }) => level === 'error' || message.startsWith('flag provided'))
    .slice(-maxErrorLines)
    .map(lineText)
  const matched =
    patterns.find(({ regex }) => fatalLines.some(text => regex.test(text)))
    ?? (crashedInStorage(lines) ? damagedPattern : undefined)
  // etcd only warns about a file that it cannot read or repair, and then exits because that data is missing.
  const warnedOf = machinePatterns.find(({ regex }) => texts.some(text => regex.test(text)))
  const found = matched === damagedPattern ? (warnedOf ?? matched) : matched
  const pattern = signal === 'SIGKILL' ? killedPattern : code === 0 ? undefined : found
  // On a full disk etcd cannot write its own error message.
  const loggedNoError = code !== undefined && code !== 0 && pattern === undefined && last === undefined
  const match = isDiskFull && (pattern?.kind === 'damaged' || loggedNoError) ? diskFullPattern : pattern
  if (match === undefined) return { kind: 'crash', reason: `${exitText}${detail}`, hint: undefined }
  const { kind, reason, hint, machineFailure } = match
  return { kind, reason: `${reason} (${exitText}${detail})`, hint, ...(machineFailure && { machineFailure }) }
}
