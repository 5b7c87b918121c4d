// Baseline for blocking queries: holds every GET until a PUT arrives, then responds to all with its body. Prints its
// port.
import http, { type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

let waiting: ServerResponse[] = []
const server = http.createServer((request, response) => {
  if (request.method !== 'PUT') {
    waiting.push(response)
    return
  }
  const chunks: Buffer[] = []
  request.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
  })
  request.once('end', () => {
    const body = Buffer.concat(chunks)
    const woken = waiting
    waiting = []
    for (const one of woken) {
      one.writeHead(200, ['Content-Type', 'application/json', 'Content-Length', String(body.length)])
      one.end(body)
    }
    response.end('true')
  })
})
server.keepAliveTimeout = 0
server.requestTimeout = 0
server.listen({ port: 0, host: '127.0.0.1', backlog: 4096 }, () => {
  console.log((server.address() as AddressInfo).port)
})
