import { sameName } from '../../lib/text/same-name.js'
import type { Node } from '../../catalog/index.js'
import { addressFromHex, addressRecord } from './addresses.js'
import { fixedAnswers, noData, noSuchName, type ZoneQuestion } from '../cache/answer-sets.js'
import type { DnsLookupContext } from '../lookup-context.js'
import { resolveHost, classifyTarget } from './host-names.js'
import { nodeDnsAddress } from './instance-addresses.js'
import { isDomainName } from '../../lib/net/domain-name.js'
import type { ParsedName } from '../names.js'
import { recordType } from '../wire/protocol.js'
import type { AnswerSet, DnsRecord } from './records.js'

/**
 * Answers `<node>.node` with the node's address, regardless of health, and its metadata as TXT records. A node whose
 * address is a host name is an alias, so its CNAME is returned for every other type (RFC 1034, 3.6.2).
 */
export function answerNode(
  context: DnsLookupContext,
  question: ZoneQuestion,
  parsed: ParsedName & { kind: 'node' },
): AnswerSet {
  const { A, AAAA, ANY, TXT } = recordType
  const isSupportedType = [A, AAAA, ANY, TXT].some(type => type === question.type)
  const node = context.node(parsed.datacenter, parsed.node)
  // For other types Consul does not check whether the node exists.
  if (node === undefined) return isSupportedType ? noSuchName(context, question) : noData(context, question)
  question.observer?.onNode(node)
  const ttl = context.profile.nodeTtl
  const wan = !context.isLocal(parsed.datacenter) && context.profile.translateWanAddresses
  const target = classifyTarget(question, type => nodeDnsAddress(node, type, wan))
  const alias: DnsRecord[] =
    typeof target === 'string' ? [] : [{ type: 'CNAME', name: question.name, ttl, target: target.host }]
  if (!isSupportedType) return alias.length === 0 ? noData(context, question) : fixedAnswers(context, alias)
  const texts = metadataRecords(context, node, question.name, ttl)
  const inAnswer = question.type === TXT || question.type === ANY
  const nodeRecords =
    question.type !== TXT ? nodeAddressRecords(context, question, node, wan) : texts.length === 0 ? alias : []
  const answers = [...nodeRecords, ...(inAnswer ? texts : [])]
  const additional = inAnswer || !context.profile.additionalNodeMeta ? [] : texts
  return answers.length === 0 ? noData(context, question, additional) : fixedAnswers(context, answers, { additional })
}

function nodeAddressRecords(context: DnsLookupContext, question: ZoneQuestion, node: Node, wan: boolean): DnsRecord[] {
  const ttl = context.profile.nodeTtl
  const target = nodeDnsAddress(node, question.type, wan)
  if (target === undefined) return []
  if ('ip' in target) return [addressRecord(question.name, ttl, target.ip)]
  if (!isDomainName(target.host) || sameName(target.host, question.name)) return []
  return [
    { type: 'CNAME', name: question.name, ttl, target: target.host },
    ...resolveHost(context, question, target.host, ttl),
  ]
}

/**
 * Answers `<hex>.addr` with the address encoded in the name. If the question is for the other family, the record goes
 * in the additional section. The owner name is lowercase, as in Consul.
 */
export function answerAddress(
  context: DnsLookupContext,
  question: ZoneQuestion,
  parsed: ParsedName & { kind: 'address' },
): AnswerSet {
  if (!context.isLocal(parsed.datacenter) && !context.isKnown(parsed.datacenter)) return noSuchName(context, question)
  if (parsed.digits.length >> 1 !== 4 && parsed.digits.length >> 1 !== 16) return noData(context, question)
  const address = parsed.digits.length % 2 === 0 ? addressFromHex(parsed.digits) : undefined
  if (address === undefined) return noSuchName(context, question)
  const record = addressRecord(question.name.toLowerCase(), context.profile.nodeTtl, address)
  const fits = question.type === recordType.ANY || question.type === recordType[record.type]
  return fits ? fixedAnswers(context, [record]) : noData(context, question, [record])
}

/**
 * Returns a node's metadata as `key=value` TXT records (RFC 1464). Keys that start with `rfc1035-` yield only their
 * value.
 */
export function metadataRecords(context: DnsLookupContext, node: Node, name: string, ttl: number): DnsRecord[] {
  return Object.entries(node.meta ?? {}).map(([key, value]) =>
    context.once(`${name} TXT ${key}`, () => ({
      type: 'TXT',
      name,
      ttl,
      text: Buffer.from(metadataText(key, value)),
    })),
  )
}

function metadataText(key: string, value: string): string {
  if (key.toLowerCase().startsWith('rfc1035-')) return value
  const quoted = key
    .replaceAll('`', '``')
    .replaceAll('=', '`=')
    .replace(/^ +| +$/g, spaces => '` '.repeat(spaces.length))
  return `${quoted}=${value.replaceAll('`', '``')}`
}
