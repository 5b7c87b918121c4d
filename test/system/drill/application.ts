import { setTimeout as sleep } from 'node:timers/promises'
import { closingController } from '../../../src/lib/async/closing-controller.js'
import { encodeQuestion, exchangeUdp, readReply, type Reply } from '../../dns/support/dns-client.js'
import type { ClusterAgent } from '../../support/cluster-agent.js'

export const intervalMs = 500
/** As long as a resolver waits. */
const timeoutMs = 5000

/** A program that reads from agents with its own token, until it is stopped. */
export class Application {
  readonly #token: string
  readonly #stopped = closingController()
  readonly #loops: Promise<void>[] = []

  constructor(token: string) {
    this.#token = token
  }

  async stop(): Promise<void> {
    this.#stopped.abort()
    await Promise.all(this.#loops)
  }

  loop(step: () => Promise<void>, ms = intervalMs): void {
    const run = async (): Promise<void> => {
      while (!this.#stopped.signal.aborted) await Promise.all([step(), sleep(ms)])
    }
    this.#loops.push(run())
  }

  /** Repeats a blocking query. If `onResult` returns false, the next query does not block. */
  watch(agent: ClusterAgent, target: string, onResult: (body: unknown) => boolean): void {
    let index = '0'
    this.loop(async () => {
      try {
        const { body, headers } = await this.http(agent, `${target}&index=${index}&wait=5m`, 'GET', 400_000)
        index = onResult(body) ? (headers.get('x-consul-index') ?? '0') : '0'
      } catch {
        await sleep(intervalMs)
      }
    }, 50)
  }

  async http(agent: ClusterAgent, target: string, method = 'GET', ms = timeoutMs) {
    const aborted = new AbortController()
    const abort = (): void => {
      aborted.abort(new Error('timeout'))
    }
    const timer = setTimeout(abort, ms)
    // Nothing closes a connection to an address that no longer exists.
    const { address } = agent
    const addressCheck = setInterval(() => {
      if (agent.address !== address) abort()
    }, intervalMs)
    if (ms > timeoutMs) this.#stopped.signal.addEventListener('abort', abort)
    try {
      const init = { method, headers: { 'x-consul-token': this.#token }, signal: aborted.signal }
      const response = await agent.api(target, init)
      const text = await response.text()
      // A list of keys that has become empty is a result.
      const isEmptyList = response.status === 404 && target.includes('?recurse')
      if (response.status !== 200 && !isEmptyList) throw new Error(`${response.status} ${text}`)
      return { body: JSON.parse(text || 'null') as unknown, headers: response.headers }
    } finally {
      clearTimeout(timer)
      clearInterval(addressCheck)
      this.#stopped.signal.removeEventListener('abort', abort)
    }
  }

  /** Rejects if the agent does not answer, or answers with an error other than NXDOMAIN. */
  async dns(agent: ClusterAgent, name: string, type: 'A' | 'SRV' = 'A'): Promise<Reply> {
    const question = encodeQuestion({ name: `${name}.consul`, type, edns: 4096 })
    const response = await exchangeUdp(8600, question, agent.address, timeoutMs)
    // An agent that was frozen may answer an earlier query from the same source port.
    if (response.readUInt16BE(0) !== question.readUInt16BE(0)) return this.dns(agent, name, type)
    const reply = readReply(response)
    if (reply.rcode !== 'NOERROR' && reply.rcode !== 'NXDOMAIN') throw new Error(reply.rcode)
    return reply
  }
}
