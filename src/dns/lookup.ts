import packet, { type Answer, type RecordType } from 'dns-packet'
import type { DnsLookupJson } from '../model/api/dns.js'
import type { DnsServer } from './server.js'

const loopback = '127.0.0.1'

/**
 * Queries the in-process DNS server as a local TCP client would. The answer is not truncated, and recursion is not
 * requested.
 */
export async function lookup(server: Pick<DnsServer, 'answer'>, name: string, type: string): Promise<DnsLookupJson> {
  const question = packet.encode({ type: 'query', id: 1, questions: [{ name, type: type as RecordType, class: 'IN' }] })
  const answer = await server.answer(question, 'tcp', loopback)
  if (answer === undefined) return { Code: 'SERVFAIL', Records: [] }
  const { rcode, answers = [] } = packet.decode(answer) as packet.DecodedPacket & { readonly rcode: string }
  return { Code: rcode, Records: answers.map(formatRecord) }
}

function formatRecord(answer: Answer): DnsLookupJson['Records'][number] {
  return { Name: answer.name, Type: answer.type, TTL: 'ttl' in answer ? (answer.ttl ?? 0) : 0, Data: dataOf(answer) }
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
