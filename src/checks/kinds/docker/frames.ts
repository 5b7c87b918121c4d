/**
 * Demultiplexes Docker's attach stream without a TTY. Each frame has an 8-byte header (stream number, three zero bytes,
 * 32-bit big-endian length) and a payload. Payloads are passed on without buffering.
 */
export class DockerFrames {
  readonly #onPayload: (chunk: Buffer) => void
  readonly #header = Buffer.alloc(8)
  #headerFilled = 0
  #remaining = 0

  constructor(onPayload: (chunk: Buffer) => void) {
    this.#onPayload = onPayload
  }

  push(chunk: Buffer): void {
    let at = 0
    while (at < chunk.length) {
      if (this.#remaining > 0) {
        const payload = chunk.subarray(at, at + this.#remaining)
        this.#remaining -= payload.length
        at += payload.length
        this.#onPayload(payload)
        continue
      }
      const copied = chunk.copy(this.#header, this.#headerFilled, at, at + 8 - this.#headerFilled)
      this.#headerFilled += copied
      at += copied
      if (this.#headerFilled === 8) {
        this.#headerFilled = 0
        this.#remaining = this.#header.readUInt32BE(4)
      }
    }
  }
}
