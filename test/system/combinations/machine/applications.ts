import { once } from 'node:events'
import http from 'node:http'
import { isLocal, servedAddress, untaggedAddress, type Instance } from '../model/state.js'
import { outputOf } from './definitions.js'

const httpStatus = { passing: 200, warning: 429, critical: 500 }

/** An application listens only where DNS sends its clients. A container also listens where its port is published. */
function endpointsOf(instance: Instance): string[] {
  const addresses = [servedAddress(instance)]
  if (instance.source === 'label') addresses.push(untaggedAddress(instance), instance.address ?? '127.0.0.1')
  return addresses.map(address => `${address}:${instance.port}`)
}

/** The web servers that the relative checks test. Each has only the paths of the checks that it is declared with. */
export class Applications {
  readonly #servers = new Map<string, http.Server>()
  #running: readonly Instance[] = []

  /** Runs exactly these instances. During an edit, the list has the previous version of an instance too. */
  async run(instances: readonly Instance[]): Promise<void> {
    this.#running = instances.filter(instance => isLocal(instance) && instance.isUp)
    const endpoints = new Set(this.#running.flatMap(endpointsOf))
    for (const [endpoint, server] of this.#servers) {
      if (endpoints.has(endpoint)) continue
      this.#servers.delete(endpoint)
      server.close()
      server.closeAllConnections()
      await once(server, 'close')
    }
    for (const endpoint of endpoints) if (!this.#servers.has(endpoint)) await this.#listen(endpoint)
  }

  async #listen(endpoint: string): Promise<void> {
    const server = http.createServer((request, response) => {
      const { status, body } = this.#response(endpoint, request.url ?? '')
      response.writeHead(status).end(body)
    })
    this.#servers.set(endpoint, server)
    const [host, port] = endpoint.split(':')
    await once(server.listen(Number(port), host), 'listening')
  }

  #response(endpoint: string, path: string): { status: number; body: string } {
    for (const instance of this.#running) {
      if (!endpointsOf(instance).includes(endpoint)) continue
      const check = instance.checks.find(({ key }) => path === `/${key}`)
      if (check?.kind === 'http') return { status: httpStatus[check.result], body: outputOf(instance) }
    }
    return { status: 404, body: 'no such path' }
  }
}
