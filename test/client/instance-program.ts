// An instance of a service, which prints its port and responds with it.
import http from 'node:http'
import type { AddressInfo } from 'node:net'

const server = http.createServer((_request, response) => {
  // Requests must be in progress when the process is killed.
  setTimeout(() => response.end(port()), 2)
})
const port = (): string => String((server.address() as AddressInfo).port)
server.listen(0, '127.0.0.1', () => {
  console.log(port())
})
