// Baseline HTTP server: responds to every request with the contents of a file. If the second argument is a directory,
// serves TLS with the cert.pem and key.pem in it. Prints its port when it listens.
import fs from 'node:fs'
import http, { type RequestListener } from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import path from 'node:path'

const [file = '', folder] = process.argv.slice(2)
const bytes = fs.readFileSync(file)
const handler: RequestListener = (_request, response) => {
  response.writeHead(200, ['Content-Type', 'application/json', 'Content-Length', String(bytes.length)])
  response.end(bytes)
}
const pem = (name: string): Buffer => fs.readFileSync(path.join(folder ?? '', `${name}.pem`))
const server =
  folder === undefined
    ? http.createServer(handler)
    : https.createServer({ cert: pem('cert'), key: pem('key') }, handler)
server.listen(0, '127.0.0.1', () => {
  console.log((server.address() as AddressInfo).port)
})
