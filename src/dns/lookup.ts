import packet, { type Answer, type RecordType } from 'dns-packet'
import type { DnsServer } from './server.js'

/** A DNS answer in human-readable form. */
interface LookupResult {
  /** `NOERROR`, `NXDOMAIN` and so on. */
  readonly code: string
  /** The answer section in zone file notation; `ttl` is in seconds. */
  readonly records: readonly {
    readonly name: string
    readonly type: string
    readonly ttl: number
    readonly data: string
  }[]
}

const loopback = '127.0.0.1'

/**
 * Queries the in-process DNS server as a local TCP client would. The answer is not truncated, and recursion is not
 * requested.
 */
export async function lookup(server: Pick<DnsServer, 'answer'>, name: string, type: string): Promise<LookupResult> {
  const question = packet.encode({ type: 'query', id: 1, questions: [{ name, type: type as RecordType, class: 'IN' }] })
  const answer = await server.answer(question, 'tcp', loopback)
  if (answer === undefined) return { code: 'SERVFAIL', records: [] }
  const { rcode, answers = [] } = packet.decode(answer) as packet.DecodedPacket & { readonly rcode: string }
  return { code: rcode, records: answers.map(formatRecord) }
}

function formatRecord(answer: Answer): LookupResult['records'][number] {
  const { name, type } = answer
  return { name, type, ttl: 'ttl' in answer ? (answer.ttl ?? 0) : 0, data: dataOf(answer) }
}

function dataOf(answer: Answer): string {
  switch (answer.type) {
    case 'SRV': {
      const { priority = 0, weight = 0, port, target } = answer.data
      return `${priority} ${weight} ${port} ${target}`
    }
    case 'TXT':
      return [answer.data]
        .flat()
        .map(text => JSON.stringify(text.toString()))
        .join(' ')
    default:
      return 'data' in answer && typeof answer.data === 'string' ? answer.data : ''
  }
}
