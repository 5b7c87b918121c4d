import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'
import { initializeClusterId } from '../../../src/catalog/index.js'
import { master, serveAcl, type ServedAcl } from '../../http/acl/served.js'
import { commandLine } from '../../support/command-line.js'

interface Agent {
  readonly port: number
}

export async function startCluster(t: Test): Promise<ServedAcl> {
  const served = await serveAcl(t)
  await served.catalog.execute(initializeClusterId(randomUUID()))
  return served
}

/** Starts another address for an agent. `responses` replaces responses by path or URL; a number is a status. */
export async function proxyOf(t: Test, { port }: Agent, responses: Record<string, object | number>): Promise<Agent> {
  const server = http.createServer((request, response) => {
    const { method, url: path = '', headers } = request
    const own = responses[path] ?? responses[path.replace(/\?.*/, '')]
    if (typeof own === 'number') response.writeHead(own).end()
    else if (own !== undefined) response.end(JSON.stringify(own))
    else
      request.pipe(
        http.request({ host: '127.0.0.1', port, method, path, headers, agent: false }, reply =>
          reply.pipe(response.writeHead(reply.statusCode ?? 500, reply.headers)),
        ),
      )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    server.close().closeAllConnections()
  })
  return server.address() as AddressInfo
}

export const runImport = (from: Agent, { port }: Agent, ...flags: readonly string[]) =>
  commandLine(['import', `-from=127.0.0.1:${from.port}`, `-token=${master}`, '-allow-unprotected', ...flags], { port })
