import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import http from 'node:http'
import packet, { type DecodedPacket } from 'dns-packet'
import { encodeQuestion } from '../../../dns/support/dns-client.js'
import { commandLine } from '../../../support/command-line.js'
import type { RunResult } from '../../../support/run.js'
import { ownNode } from '../model/state.js'
import { Violation } from '../rules/violation.js'

export const tokens = {
  management: '10000000-0000-4000-8000-000000000001',
  containers: '10000000-0000-4000-8000-000000000002',
}

export interface Response {
  readonly status: number
  readonly body: string
}

/** The agent's HTTP API, DNS server and commands. The sockets stay open, because each step makes many requests. */
export class Clients {
  readonly #connections = new http.Agent({ keepAlive: true })
  readonly #dnsSocket = createSocket('udp4')

  request(method: 'GET' | 'PUT', path: string, body?: object, token = tokens.management): Promise<Response> {
    const headers = { 'x-consul-token': token }
    const options = { host: ownNode.address, port: 8500, method, path, headers, agent: this.#connections }
    return new Promise((resolve, reject) => {
      const request = http.request(options, response => {
        let text = ''
        response.setEncoding('utf8')
        response.on('data', (part: string) => (text += part))
        response.on('end', () => {
          resolve({ status: response.statusCode ?? 0, body: text })
        })
      })
      request.on('error', reject)
      request.end(JSON.stringify(body))
    })
  }

  async get<Body>(path: string, token?: string): Promise<Body> {
    return JSON.parse(bodyOf(path, await this.request('GET', path, undefined, token))) as Body
  }

  async put(path: string, body?: object): Promise<void> {
    bodyOf(path, await this.request('PUT', path, body))
  }

  /** Only one lookup may be in flight. */
  async lookUp(service: string, type: 'A' | 'SRV'): Promise<DecodedPacket> {
    this.#dnsSocket.send(encodeQuestion({ name: `${service}.service.consul`, type, edns: 4096 }), 8600, ownNode.address)
    const [message] = (await once(this.#dnsSocket, 'message')) as [Buffer]
    return packet.decode(message)
  }

  command(args: readonly string[]): Promise<RunResult> {
    const env = { MUSTER_HTTP_ADDR: `${ownNode.address}:8500`, MUSTER_HTTP_TOKEN: tokens.management }
    return commandLine(args, { env })
  }

  close(): void {
    this.#connections.destroy()
    this.#dnsSocket.close()
  }
}

function bodyOf(path: string, { status, body }: Response): string {
  if (status !== 200) throw new Violation('requests', `${path} has returned ${status}: ${body}`)
  return body
}
