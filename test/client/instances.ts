// Instances of the service `web`, and a client for which a stub lists them.
import http from 'node:http'
import { text } from 'node:stream/consumers'
import type { Test } from 'tap'
import { Client } from '../../client/src/index.js'
import { watchedServices } from '../../client/src/routing/watched-services.js'
import { startApiStub } from '../support/api-stub.js'
import { listening } from '../support/listening.js'
import { destinationEntries } from './destination-entries.js'

/** No server listens on it. */
export const closedPort = 1

/** A client for which `web` has these ports, in order of priority. */
export async function clientOf(t: Test, ...ports: readonly number[]): Promise<Client> {
  const agent = await startApiStub(t, { 'GET /v1/agent/dns/destinations/web': { body: destinationEntries(ports) } })
  t.teardown(() => {
    watchedServices.removeAll(`http://127.0.0.1:${agent.port}`)
  })
  return new Client({ address: `127.0.0.1:${agent.port}`, token: 'secret-token' })
}

export const serve = (t: Test, handler: http.RequestListener): Promise<number> =>
  listening(t, http.createServer(handler))

/** Responds with the method, the URL and the body of the request. */
export async function echo(t: Test) {
  const received: http.IncomingHttpHeaders[] = []
  const port = await serve(t, (request, response) => {
    received.push(request.headers)
    text(request).then(
      body => response.end(`${request.method} ${request.url} ${body}`),
      () => undefined,
    )
  })
  return { port, received }
}

/** Closes the connection once a request has arrived. */
export async function crashing(t: Test) {
  const received: string[] = []
  const port = await serve(t, (request, response) => {
    received.push(request.method ?? '')
    response.destroy()
  })
  return { port, received }
}
