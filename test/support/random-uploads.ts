import { createHash } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import { text } from 'node:stream/consumers'
import { setImmediate as nextTurn } from 'node:timers/promises'
import fc from './fast-check.js'

const kib = 1024
/** Includes the sizes around a TLS record, a frame and the largest value. */
const sizes = fc.oneof(
  fc.nat(100),
  fc.noBias(fc.nat(128 * kib)),
  fc.noBias(fc.nat(512 * kib)),
  fc.constantFrom(16 * kib, 16 * kib + 1, 64 * kib, 64 * kib + 1, 512 * kib),
)
const uploads = fc.record({
  size: sizes,
  /** Where the body is split, in thousandths of its size. */
  splits: fc.array(fc.nat(1000), { maxLength: 6 }),
  isChunked: fc.constantFrom(false, false, false, true),
})

/** Sends each piece in its own turn of the event loop, and returns the raw response. */
async function putInPieces(url: URL, pieces: readonly Buffer[], isChunked: boolean): Promise<string> {
  const socket = net.connect({ host: url.hostname, port: Number(url.port), noDelay: true })
  await once(socket, 'connect')
  const response = text(socket)
  const length = isChunked ? 'Transfer-Encoding: chunked' : `Content-Length: ${Buffer.concat(pieces).length}`
  socket.write(`PUT ${url.pathname} HTTP/1.1\r\nHost: ${url.host}\r\nConnection: close\r\n${length}\r\n\r\n`)
  for (const piece of pieces.filter(one => one.length > 0)) {
    if (isChunked) socket.write(`${piece.length.toString(16)}\r\n`)
    socket.write(piece)
    if (isChunked) socket.write('\r\n')
    await nextTurn()
  }
  if (isChunked) socket.write('0\r\n\r\n')
  return response
}

/** Writes keys of random sizes in random pieces, eight at a time. Describes each that is not read back as written. */
export async function failedUploads(agentUrl: string, count: number): Promise<string[]> {
  const queue = [...fc.sample(uploads, count).entries()]
  const failures: string[] = []
  const work = async (): Promise<void> => {
    for (let next = queue.pop(); next !== undefined; next = queue.pop()) {
      const [number, { size, splits, isChunked }] = next
      const url = new URL(`/v1/kv/upload/${number}?raw`, agentUrl)
      const value = createHash('shake128', { outputLength: size }).update(url.href).digest()
      const starts = [0, ...splits.map(at => Math.floor((size * at) / 1000)).sort((a, b) => a - b)]
      const pieces = starts.map((start, i) => value.subarray(start, starts[i + 1]))
      const response = await putInPieces(url, pieces, isChunked)
      const stored = Buffer.from(await (await fetch(url)).arrayBuffer())
      if (!response.startsWith('HTTP/1.1 200 ')) failures.push(response)
      else if (!stored.equals(value)) failures.push(`${JSON.stringify(next)}: ${stored.length} bytes were read back`)
    }
  }
  await Promise.all(Array.from({ length: 8 }, work))
  return failures
}
