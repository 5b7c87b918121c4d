import { randomUUID } from 'node:crypto'
import { platform } from '../platform/index.js'
import { ifValid, number, object, string, tryDecodeJson, type Decoded } from '../json/decoders.js'

/*
 * Owner records, which lock a data directory for one process and show whether that process is still running.
 */

/**
 * The process that holds a data directory. `boot` (the kernel's boot ID) and `started` (its start time) distinguish it
 * from a later process with the same PID; they are absent if the OS does not provide them.
 */
const ownerRecord = object({
  pid: number,
  /** A random ID, unique to each open of a directory. It is not a credential. */
  token: string,
  boot: ifValid(string),
  started: ifValid(string),
  /** The inode of the locked directory. A copy of the directory has another, and is not locked. */
  inode: ifValid(string),
})
export type Owner = Decoded<typeof ownerRecord>

/** Process liveness checks; replaced in tests. */
export interface ProcessTable {
  readonly pid: number
  readonly boot: () => string | undefined
  /** A live process's start time in ticks since boot; undefined if the OS does not provide it. */
  readonly started: (pid: number) => string | undefined
  readonly isAlive: (pid: number) => boolean
}

/** Uses /proc if available, otherwise signal 0. */
export const systemProcesses: ProcessTable = {
  pid: process.pid,
  boot: () => platform.bootId(),
  started: pid => processStat(pid)?.started,
  isAlive: pid => {
    const stat = processStat(pid)
    if (stat !== undefined) return stat.state !== 'Z' && stat.state !== 'X'
    try {
      process.kill(pid, 0)
      return true
    } catch (error) {
      return error instanceof Error && 'code' in error && error.code === 'EPERM'
    }
  },
}

/**
 * Tokens of the directories that this process has open. A record with our PID but another token is from an earlier
 * process.
 */
const localTokens = new Set<string>()

/** Creates an owner record for this process, valid until {@link releaseOwner}. */
export function createOwner(processes: ProcessTable): Owner {
  const token = randomUUID()
  localTokens.add(token)
  const boot = processes.boot()
  const started = processes.started(processes.pid)
  return { pid: processes.pid, token, ...(boot !== undefined && { boot }), ...(started !== undefined && { started }) }
}

export function releaseOwner(owner: Owner): void {
  localTokens.delete(owner.token)
}

/** Whether the process that wrote an owner record is still running. */
export function isOwnerAlive(owner: Owner, processes: ProcessTable): boolean {
  if (localTokens.has(owner.token)) return true
  if (owner.pid === processes.pid) return false
  const boot = processes.boot()
  if (boot !== undefined && owner.boot !== undefined && boot !== owner.boot) return false
  if (!processes.isAlive(owner.pid)) return false
  const started = processes.started(owner.pid)
  return started === undefined || owner.started === undefined || started === owner.started
}

/** Returns undefined for an invalid record. */
export const parseOwner = (text: string): Owner | undefined => tryDecodeJson(ownerRecord, text)

function processStat(pid: number): { readonly state: string; readonly started: string } | undefined {
  const text = platform.files.readKernelFile(`/proc/${pid}/stat`)?.toString()
  if (text === undefined) return undefined
  // The second field is the executable name in parentheses and may contain spaces and parentheses, so split after the
  // last one.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  return { state: fields[0] ?? '', started: fields[19] ?? '' }
}
