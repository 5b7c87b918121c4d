// Baseline proxy: forwards every request to another HTTP server over keep-alive connections and returns the response
// unchanged. Prints its port when it listens.
//   node bare-hop.js PORT
import http from 'node:http'
import type { AddressInfo } from 'node:net'

const port = Number(process.argv[2])
const agent = new http.Agent({ keepAlive: true, maxSockets: Infinity })
const server = http.createServer((request, response) => {
  const upstreamRequest = http.request({
    agent,
    port,
    host: '127.0.0.1',
    method: request.method,
    path: request.url,
    headers: request.headers,
  })
  upstreamRequest.on('response', upstreamResponse => {
    response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.rawHeaders)
    upstreamResponse.pipe(response)
  })
  upstreamRequest.on('error', () => {
    response.destroy()
  })
  request.pipe(upstreamRequest)
})
server.listen(0, '127.0.0.1', () => {
  console.log((server.address() as AddressInfo).port)
})
