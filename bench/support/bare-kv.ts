// Baseline durable KV server: PUT writes the body to LMDB and responds once it is on disk; GET reads from LMDB. Prints
// its port when it listens.
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { open } from 'lmdb'

const database = open<Buffer, string>({
  path: process.argv[2] ?? '',
  noSubdir: false,
  encoding: 'binary',
  overlappingSync: false,
})
const server = http.createServer((request, response) => {
  const [key = ''] = (request.url ?? '').split('?')
  const respond = (body: Buffer): void => {
    response.writeHead(200, ['Content-Type', 'application/json', 'Content-Length', String(body.length)])
    response.end(body.toString('latin1'), 'latin1')
  }
  if (request.method !== 'PUT') {
    respond(database.get(key) ?? Buffer.alloc(0))
    return
  }
  const chunks: Buffer[] = []
  request.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
  })
  request.once('end', () => {
    void database.put(key, Buffer.concat(chunks)).then(() => {
      respond(written)
    })
  })
})
const written = Buffer.from('true')
server.listen(0, '127.0.0.1', () => {
  console.log((server.address() as AddressInfo).port)
})
