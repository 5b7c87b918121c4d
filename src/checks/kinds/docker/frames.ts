/**
 * Demultiplexes Docker's attach stream without a TTY. Each frame has an 8-byte header (stream number, three zero bytes,
 * 32-bit big-endian length) and a payload. Payloads are passed on without buffering.
 */
export class DockerFrames {
  readonly #on: (chunk: Buffer) => void
  readonly #header = Buffer.alloc(8)
  #headerFilled = 0
  #left = 0

  constructor(on: (chunk: Buffer) => void) {
    this.#on = on
  }

  push(chunk: Buffer): void {
    let at = 0
    while (at < chunk.length) {
      if (this.#left > 0) {
        const piece = chunk.subarray(at, at + this.#left)
        this.#left -= piece.length
        at += piece.length
        this.#on(piece)
        continue
      }
      const taken = chunk.copy(this.#header, this.#headerFilled, at, at + 8 - this.#headerFilled)
      this.#headerFilled += taken
      at += taken
      if (this.#headerFilled === 8) {
        this.#headerFilled = 0
        this.#left = this.#header.readUInt32BE(4)
      }
    }
  }
}
