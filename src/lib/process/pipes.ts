/*
 * Node.js gives a child sockets as its standard streams. On Linux, /dev/stdin, /dev/stdout and /dev/stderr cannot open
 * a socket, so commands get real pipes. Node.js cannot create one either: a shell does, and /proc opens its ends.
 */
import { once } from 'node:events'
import fs from 'node:fs'
import { Socket } from 'node:net'
import type { Readable, Writable } from 'node:stream'
import { unlessThrows } from '../errors.js'
import { spawn, type ChildProcess } from './spawn.js'
import { platform } from '../platform/index.js'
import { writeStandard } from './standard-streams.js'

/** Holds a pipe as descriptor 3 until its input ends, and prints its process ID as /proc knows it. */
const holderScript = '{ exec 3>&1; read pid rest < /proc/self/stat; echo "$pid" >&2; read rest; } | :'

/** Empty pipes without a writer. Reusing them saves starting a shell for each run of a check. */
const idle: number[] = []
const maxIdle = 32

const { O_RDONLY, O_WRONLY, O_NONBLOCK } = fs.constants

/** Returns the reading end of a new pipe. Undefined on other systems, and where there is no shell or no /proc. */
async function createPipe(): Promise<number | undefined> {
  if (platform.files.readKernelFile('/proc/self/stat') === undefined) return undefined
  let holder: ChildProcess | undefined
  try {
    // In a deleted directory, the shell would print a warning ahead of its process ID.
    const options = { cwd: '/', env: {}, detached: true }
    holder = spawn('/bin/sh', ['-c', holderScript], { ...options, stdio: ['pipe', 'pipe', 'pipe'] })
    holder.on('error', () => undefined)
    holder.stdin?.on('error', () => undefined)
    const [line] = (await Promise.race([once(holder.stderr ?? holder, 'data'), once(holder, 'close')])) as unknown[]
    const end = `/proc/${Number(String(line))}/fd/3`
    return fs.statSync(end).isFIFO() ? fs.openSync(end, O_RDONLY) : undefined
  } catch {
    return undefined
  } finally {
    holder?.stdin?.end()
  }
}

/** Opens another end of a pipe. Undefined if this process has run out of descriptors. */
function openEnd(pipe: number | undefined, flags: number): number | undefined {
  return pipe === undefined ? undefined : unlessThrows(() => fs.openSync(`/proc/self/fd/${pipe}`, flags))
}

function close(...descriptors: readonly (number | undefined)[]): void {
  for (const descriptor of descriptors) if (descriptor !== undefined) fs.closeSync(descriptor)
}

/** A standard stream for a child that is about to be spawned. */
export interface ChildStream<Own> {
  /** The entry for `stdio`. */
  readonly stdio: number | 'pipe'
  /** Returns this process's side. Call it once after the spawn, without a child if that threw. */
  attach(child: ChildProcess | undefined): Own
}

export const socketOutput: ChildStream<readonly Readable[]> = {
  stdio: 'pipe',
  attach: child => [child?.stdout ?? [], child?.stderr ?? []].flat(),
}

/** Opens one stream for both stdout and stderr. Falls back to a socket for each. */
export async function openOutput(): Promise<ChildStream<readonly Readable[]>> {
  const pipe = idle.pop() ?? (await createPipe())
  const reading = openEnd(pipe, O_RDONLY | O_NONBLOCK)
  const writing = openEnd(pipe, O_WRONLY)
  if (pipe === undefined || reading === undefined || writing === undefined) {
    close(pipe, reading, writing)
    return socketOutput
  }
  return {
    stdio: writing,
    attach: child => {
      close(writing)
      const reader = new Socket({ fd: reading, readable: true, writable: false })
      reader.on('error', () => undefined)
      reader.once('close', () => {
        if (reader.readableEnded && idle.length < maxIdle) idle.push(pipe)
        else close(pipe)
      })
      return [child === undefined ? reader.resume() : reader]
    },
  }
}

/** Opens a stream that gives a child `text` as its stdin. Falls back to a socket. */
export async function openInput(text: string): Promise<ChildStream<void>> {
  const pipe = await createPipe()
  const writing = openEnd(pipe, O_WRONLY | O_NONBLOCK)
  const write = (stream: Writable | null | undefined): void => {
    // The child may exit without reading its input.
    stream?.on('error', () => undefined).end(text, () => stream.destroy())
  }
  return {
    stdio: writing === undefined ? 'pipe' : (pipe ?? 'pipe'),
    attach: child => {
      close(pipe)
      write(writing === undefined ? child?.stdin : new Socket({ fd: writing, readable: false, writable: true }))
    },
  }
}

/** Resolves once the child has exited and its output has ended. */
export async function untilClosed(child: ChildProcess, output: readonly Readable[]): Promise<void> {
  await Promise.all([child, ...output].map(one => new Promise(resolve => one.once('close', resolve))))
}

/** Where the output of a command's background processes goes once the command has finished. */
export type LaterOutput = 'discard' | 'stderr'

/**
 * Passes a stream to a process that reads it for as long as anything writes to it. Without a reader, a daemon would die
 * of SIGPIPE at its first output after this process has exited.
 */
export function relay(stream: Readable, to: LaterOutput): void {
  const [program, ...args] = platform.processes.relay ?? []
  try {
    if (program !== undefined) startRelay(program, args, stream, to)
  } catch {
    // The stream is drained below.
  }
  if (stream.destroyed || !(stream instanceof Socket)) return
  stream.unref().resume()
  if (to === 'stderr')
    stream.on('data', (chunk: Buffer) => {
      writeStandard('stderr', chunk)
    })
}

function startRelay(program: string, args: readonly string[], stream: Readable, to: LaterOutput): void {
  // A reader of this process's stderr must see its end, so the relay gets only a file or a terminal for itself.
  const stderr = fs.fstatSync(2)
  const stdout = to === 'discard' ? 'ignore' : stderr.isFile() || stderr.isCharacterDevice() ? 2 : 'pipe'
  const child = spawn(program, args, {
    stdio: [stream, stdout, 'ignore'],
    env: { PATH: process.env.PATH },
    cwd: '/',
    detached: true,
  })
  child.on('error', () => undefined).unref()
  if (child.stdout instanceof Socket)
    child.stdout.unref().on('data', (chunk: Buffer) => {
      writeStandard('stderr', chunk)
    })
  if (child.pid !== undefined) stream.destroy()
}
