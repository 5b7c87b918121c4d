import type { ChildProcess, SpawnOptions as NodeSpawnOptions } from 'node:child_process'
import { errorMonitor, type EventEmitter } from 'node:events'
import { closeSync, existsSync, openSync } from 'node:fs'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { platform } from '../platform/index.js'

export type { ChildProcess }

type Stdio = 'ignore' | 'pipe' | 'inherit' | number | Readable

/** All three standard streams must be specified, and there is no `shell`. `detached` asks for a process group. */
export type SpawnOptions = Pick<NodeSpawnOptions, 'cwd' | 'env' | 'detached'> & {
  readonly stdio: readonly [Stdio, Stdio, Stdio]
}

/** File descriptors that children must not inherit. See {@link hideFromChildren}. */
const hidden = new Set<number>()
/** `/dev/null`, open while any descriptor is hidden. */
let devNull = -1

/**
 * Hides descriptors from new child processes until the returned function is called. Node opens its own files and
 * sockets with close-on-exec; this is for native code that does not.
 */
export function hideFromChildren(descriptors: readonly number[]): () => void {
  if (hidden.size === 0 && descriptors.length > 0) devNull = openSync('/dev/null', 'r')
  for (const descriptor of descriptors) hidden.add(descriptor)
  return () => {
    let removed = false
    for (const descriptor of descriptors) removed = hidden.delete(descriptor) || removed
    if (removed && hidden.size === 0) closeSync(devNull)
  }
}

/**
 * Starts a child process. All of muster spawns through this function.
 *
 * Each hidden descriptor is replaced with a read-only `/dev/null`, because Node can replace a descriptor in a child but
 * cannot close it. The alternative, a spawn helper started early, would use memory permanently.
 * @throws the system error for invalid arguments; other failures are emitted as the child's `error` event
 */
export function spawn(program: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  const call = platform.processes.prepareSpawn({
    program,
    args,
    options: { ...options, stdio: maskHidden(options.stdio) },
  })
  // Loaded here, because most commands start no program.
  const child = process.getBuiltinModule('node:child_process').spawn(call.program, call.args, call.options)
  // The PATH search reports EACCES for a missing program if any directory in PATH is inaccessible.
  const events: EventEmitter = child
  events.once(errorMonitor, (error: NodeJS.ErrnoException) => {
    if (error.code === 'EACCES' && isMissingFromPath(program, options))
      Object.assign(error, { code: 'ENOENT', message: `spawn ${program} ENOENT` })
  })
  return child
}

/** Kills a child that was started with `detached`, and its descendants. */
export function killTree(child: ChildProcess): void {
  if (!platform.processes.signal(child, 'SIGKILL', true)) child.kill('SIGKILL')
}

function isMissingFromPath(program: string, { env = process.env }: SpawnOptions): boolean {
  const directories = env.PATH?.split(path.delimiter)
  return !program.includes('/') && directories?.every(directory => !existsSync(path.join(directory, program))) === true
}

function maskHidden(stdio: SpawnOptions['stdio']): Stdio[] {
  const all: Stdio[] = [...stdio]
  for (const descriptor of hidden) {
    // Holes in the list count as `ignore`: Node leaves those descriptors alone in the child.
    while (all.length <= descriptor) all.push('ignore')
    all[descriptor] = devNull
  }
  return all
}
