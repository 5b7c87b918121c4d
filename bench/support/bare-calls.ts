// Baseline etcd client: sequential transactions with one put for each caller. Prints the puts per second.
//   node bare-calls.js SOCKET CALLERS MILLISECONDS
import http2 from 'node:http2'
import net from 'node:net'
import { methods } from '../../src/store/etcd/client/protocol/methods.js'

const [socket = '', callers = '1', milliseconds = '1000'] = process.argv.slice(2)

const session = http2.connect('http://localhost', { createConnection: () => net.connect(socket) })
const value = Buffer.alloc(200, 'v')

/** Frames a gRPC message: compression flag, length and payload. */
function framed(message: Buffer): Buffer {
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

const write = (number: number): Buffer =>
  framed(
    methods.txn.encode({
      compare: [],
      success: Array.from({ length: Number(callers) }, (_, caller) => ({
        requestPut: { key: Buffer.from(`bare/${caller}/${number % 200}`), value },
      })),
    }),
  )

const call = (path: string, message: Buffer): Promise<void> =>
  new Promise((resolve, reject) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      'te': 'trailers',
    })
    stream.on('error', reject)
    stream.on('trailers', (trailers: http2.IncomingHttpHeaders) => {
      if (trailers['grpc-status'] !== '0') reject(new Error(`etcd answered ${String(trailers['grpc-message'])}`))
    })
    stream.on('close', resolve)
    stream.resume()
    stream.end(message)
  })

const startedAt = performance.now()
const end = startedAt + Number(milliseconds)
let count = 0
for (; performance.now() < end; count++) await call(methods.txn.path, write(count))
console.log((count * Number(callers) * 1000) / (performance.now() - startedAt))
session.close()
