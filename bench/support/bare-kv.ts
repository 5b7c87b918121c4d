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
  const answer = (body: Buffer): void => {
    response.writeHead(200, ['Content-Type', 'application/json', 'Content-Length', String(body.length)])
    response.end(body.toString('latin1'), 'latin1')
  }
  if (request.method !== 'PUT') {
    answer(database.get(key) ?? Buffer.alloc(0))
    return
  }
  const parts: Buffer[] = []
  request.on('data', (part: Buffer) => {
    parts.push(part)
  })
  request.once('end', () => {
    void database.put(key, Buffer.concat(parts)).then(() => {
      answer(written)
    })
  })
})
const written = Buffer.from('true')
server.listen(0, '127.0.0.1', () => {
  console.log((server.address() as AddressInfo).port)
})
