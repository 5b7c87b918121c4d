import type { IncomingMessage } from 'node:http'
import type { Transform } from 'node:stream'
import { createBrotliDecompress, createUnzip } from 'node:zlib'
import { TailBuffer } from '../../../lib/process/tail-buffer.js'
import type { Expectations } from '../../schema/index.js'
import type { RunContext } from '../../types.js'
import { maxBodyBytes, needsBody } from './compare-response.js'

const decoders = new Map<string, () => Transform>([
  ['gzip', createUnzip],
  ['x-gzip', createUnzip],
  ['deflate', createUnzip],
  ['br', createBrotliDecompress],
])

/** Reads the body of a check's response, as far as its expectations need it. */
export class ResponseBody {
  /** Completes "a response that ...". Undefined once the response, or the compared part of it, is complete. */
  defect: string | undefined = 'did not end'
  readonly #expect: Expectations
  readonly #isContainerCheck: boolean
  readonly #tail: TailBuffer
  /** A single buffer, since each separate chunk has hundreds of bytes of overhead. */
  #start = Buffer.alloc(0)
  #length = 0
  #hasEnded = false
  #isClosed = false
  #decoder: Transform | undefined

  constructor(expect: Expectations, { outputMaxSize, secrets, isContainerCheck = false }: RunContext) {
    this.#expect = expect
    this.#isContainerCheck = isContainerCheck
    this.#tail = new TailBuffer(outputMaxSize, secrets)
  }

  /** Returns the start of the body, if the expectations need it. */
  start(): Buffer {
    return this.#start.subarray(0, this.#length)
  }

  /** Returns the last bytes that were read. */
  tail(): string {
    return this.#tail.text({ hasEnded: this.#hasEnded })
  }

  /** Stops reading. Later events of the closing connection are ignored. */
  close(): void {
    this.#isClosed = true
    this.#decoder?.destroy()
  }

  markInterrupted(): void {
    if (!this.#isClosed) this.defect = 'broke off'
  }

  /** Calls `done` when there is no more to read. */
  read(response: IncomingMessage, done: () => void): void {
    const end = (defect?: string): void => {
      if (this.#isClosed) return
      this.defect = defect
      done()
    }
    const coding = response.headers['content-encoding']?.toLowerCase() ?? ''
    const decoder = (this.#decoder = needsBody(this.#expect) ? decoders.get(coding)?.() : undefined)
    const isTimed = this.#expect.maxLatency !== undefined
    let received = 0
    response.on('data', (chunk: Buffer) => {
      received += chunk.length
      if (decoder === undefined) this.#add(chunk)
      if (received <= maxBodyBytes) return
      if (this.#isContainerCheck)
        end(isTimed || decoder !== undefined ? `is longer than ${maxBodyBytes} bytes` : undefined)
      else if (decoder === undefined && needsBody(this.#expect) && !isTimed) end()
    })
    response.on('end', () => {
      this.#hasEnded = decoder === undefined
      if (decoder?.destroyed !== false || received === 0) end()
    })
    response.on('error', () => {
      end('broke off')
    })
    if (decoder === undefined) return
    response.pipe(decoder)
    decoder.on('data', (chunk: Buffer) => {
      this.#add(chunk)
      if (this.#length <= maxBodyBytes) return
      // The rest may expand without bound, so it is only timed.
      response.unpipe(decoder).resume()
      decoder.destroy()
      if (!isTimed || response.complete) end()
    })
    decoder.on('end', () => {
      this.#hasEnded = true
      response.unpipe(decoder).resume()
      decoder.destroy()
      if (response.complete) end()
    })
    decoder.on('error', () => {
      if (received > 0) end(`is not valid ${coding}`)
    })
  }

  #add(chunk: Buffer): void {
    this.#tail.push(chunk)
    if (!needsBody(this.#expect) || this.#length > maxBodyBytes) return
    const end = this.#length + chunk.length
    if (end > this.#start.length) this.#start = Buffer.concat([this.#start], 2 * end)
    chunk.copy(this.#start, this.#length)
    this.#length = end
  }
}
