import { fstatSync, write, writeFileSync } from 'node:fs'
import { unlessThrows } from '../errors.js'
import { osName } from '../platform/index.js'

type StreamName = 'stdout' | 'stderr'

/** Further output is dropped while this many bytes wait for a reader. */
const maxQueuedBytes = 1024 * 1024
/** The delay before a write to a full non-blocking pipe is repeated, in milliseconds. */
const retryMs = 50

/** Writes in order, from a thread of the pool. A chunk that cannot be written is dropped. */
class OutputQueue {
  readonly #chunks: { readonly descriptor: number; data: Uint8Array }[] = []
  #bytes = 0

  add(descriptor: number, data: Uint8Array): void {
    if (this.#bytes >= maxQueuedBytes) return
    this.#bytes += data.length
    if (this.#chunks.push({ descriptor, data }) === 1) this.#writeFirst()
  }

  readonly #writeFirst = (): void => {
    const [chunk] = this.#chunks
    if (chunk === undefined) return
    write(chunk.descriptor, chunk.data, (error, written) => {
      if (error?.code === 'EAGAIN') {
        setTimeout(this.#writeFirst, retryMs)
        return
      }
      const done = error === null ? written : chunk.data.length
      this.#bytes -= done
      chunk.data = chunk.data.subarray(done)
      if (chunk.data.length === 0) this.#chunks.shift()
      this.#writeFirst()
    })
  }
}

let queue: OutputQueue | undefined

export function writeStandard(name: StreamName, data: string | Uint8Array): void {
  const stream = process[name]
  if (queue !== undefined) queue.add(stream.fd, Buffer.from(data))
  else if (isFile(stream.fd)) writeWhole(stream, data)
  else stream.write(data)
}

/** Under Wine, `fstat` fails for a pipe. */
const isFile = (descriptor: number): boolean => unlessThrows(() => fstatSync(descriptor).isFile()) === true

/** For a file, Node's stream ignores a short write, which is the only sign that the disk has just become full. */
function writeWhole(stream: (typeof process)[StreamName], data: string | Uint8Array): void {
  try {
    writeFileSync(stream.fd, data)
  } catch (error) {
    stream.emit('error', error)
  }
}

/** Keeps the process running when a write to its output fails, as after the reader of a pipe has exited. */
export function ignoreOutputErrors(): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.removeAllListeners('error')
    stream.on('error', () => undefined)
  }
}

/**
 * From now on, {@link writeStandard} neither fails nor waits for a reader. Node's own streams block on a terminal, and
 * on a pipe that a child has inherited. Only those streams can write text to a console of Windows.
 */
export function detachOutput(): void {
  ignoreOutputErrors()
  if (osName !== 'windows') queue ??= new OutputQueue()
}
