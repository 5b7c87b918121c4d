import type { IncomingMessage, ServerResponse } from 'node:http'
import { decodeReads, encodePart } from './read-batch-format.js'
import { readJson } from './read-json.js'
import type { ApiReader, RpcPort, CompleteResponse } from './types.js'

/** Maximum size of a batch request, in bytes. */
const bodyLimit = 1024 * 1024
/** Larger responses gain little from batching and would delay the others. */
const maxBatchedResponseBytes = 16 * 1024

/**
 * Serves a batch of forwarded reads. Responses that are ready in the same event loop turn share one write; none waits
 * for a slower one.
 * @throws MusterError for a malformed request
 */
export async function serveReadBatch(
  request: IncomingMessage,
  response: ServerResponse,
  reader: ApiReader,
  port: RpcPort,
): Promise<void> {
  const reads = decodeReads(await readJson(request, bodyLimit))
  const answers = new BatchWriter(response, reads.length)
  reads.forEach((read, at) => {
    const found = reader(read, { port, address: request.socket.remoteAddress, response })
    if (found instanceof Promise)
      found.then(
        response => {
          answers.add(at, response)
        },
        // The error recurs when the read is resent separately, and is reported then.
        () => {
          answers.add(at, undefined)
        },
      )
    else answers.add(at, found)
  })
}

/** Coalesces responses into as few writes as possible without delaying any. */
class BatchWriter {
  readonly #response: ServerResponse
  #ready = new Map<number, CompleteResponse | undefined>()
  #missing: number
  #isScheduled = false

  constructor(response: ServerResponse, count: number) {
    this.#response = response
    this.#missing = count
    if (count === 0) response.end()
  }

  add(at: number, response: CompleteResponse | undefined): void {
    this.#ready.set(
      at,
      response !== undefined && response.bytes.length <= maxBatchedResponseBytes ? response : undefined,
    )
    this.#missing--
    if (this.#missing === 0) this.#write()
    else if (!this.#isScheduled) {
      this.#isScheduled = true
      setImmediate(() => {
        this.#isScheduled = false
        if (this.#ready.size > 0) this.#write()
      })
    }
  }

  #write(): void {
    const part = encodePart(this.#ready)
    this.#ready = new Map()
    if (this.#response.destroyed) return
    if (this.#missing > 0) {
      this.#response.write(part)
      return
    }
    if (!this.#response.headersSent) this.#response.setHeader('content-length', part.length)
    this.#response.end(part)
  }
}
