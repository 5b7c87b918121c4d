import { Writable } from 'node:stream'

/** Buffers log lines until released, so that the banner is printed first. */
export class BufferedOutput extends Writable {
  readonly #target: NodeJS.WritableStream
  #buffered: Buffer[] | undefined = []

  constructor(target: NodeJS.WritableStream) {
    super()
    this.#target = target
  }

  /** Flushes the buffer and passes later lines straight through. */
  release(): void {
    for (const chunk of this.#buffered ?? []) this.#target.write(chunk)
    this.#buffered = undefined
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (this.#buffered === undefined) this.#target.write(chunk)
    else this.#buffered.push(chunk)
    done()
  }
}
