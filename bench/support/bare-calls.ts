// Baseline etcd client: concurrent linearizable gets or puts over one node:http2 session. Prints the responses per
// second.
//   node bare-calls.js get|put SOCKET CALLERS MILLISECONDS
import http2 from 'node:http2'
import net from 'node:net'
import { methods } from '../../src/store/etcd/client/protocol/methods.js'

const [kind = 'get', socket = '', callers = '1', milliseconds = '1000'] = process.argv.slice(2)

const session = http2.connect('http://localhost', { createConnection: () => net.connect(socket) })
const value = Buffer.alloc(200, 'v')

/** Frames a gRPC message: compression flag, length and payload. */
function framed(message: Buffer): Buffer {
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

const read = framed(methods.range.encode({ key: Buffer.from('bare/0') }))
const write = (caller: number, number: number): Buffer =>
  framed(
    methods.txn.encode({
      compare: [],
      success: [{ requestPut: { key: Buffer.from(`bare/${caller}/${number % 200}`), value } }],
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

const once = (caller: number, number: number): Promise<void> =>
  kind === 'get' ? call(methods.range.path, read) : call(methods.txn.path, write(caller, number))

const begun = performance.now()
const end = begun + Number(milliseconds)
let count = 0
await Promise.all(
  Array.from({ length: Number(callers) }, async (_, caller) => {
    for (let number = 0; performance.now() < end; number++) {
      await once(caller, number)
      count++
    }
  }),
)
console.log((count * 1000) / (performance.now() - begun))
session.close()
