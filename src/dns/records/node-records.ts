import { sameName } from '../../lib/text/same-name.js'
import type { Node } from '../../catalog/index.js'
import { addressFromHex, addressRecord } from './addresses.js'
import { fixedAnswers, noData, noSuchName, type ZoneQuestion } from '../cache/answer-sets.js'
import type { LookupContext } from '../lookup-context.js'
import { followHost, classifyTarget } from './host-names.js'
import { nodeDnsAddress } from './instance-addresses.js'
import { isDomainName, type NamedQuestion } from '../names.js'
import { recordType } from '../wire/protocol.js'
import type { AnswerSet, DnsRecord } from './records.js'

/**
 * Answers `<node>.node` with the node's address, regardless of health, and its metadata as TXT records. A node whose
 * address is a host name is an alias, so its CNAME is returned for every other type (RFC 1034, 3.6.2).
 */
export function answerNode(
  gathering: LookupContext,
  ask: ZoneQuestion,
  named: NamedQuestion & { kind: 'node' },
): AnswerSet {
  const { A, AAAA, ANY, TXT } = recordType
  const usual = [A, AAAA, ANY, TXT].some(type => type === ask.type)
  const node = gathering.node(named.datacenter, named.node)
  // For other types Consul does not check whether the node exists.
  if (node === undefined) return usual ? noSuchName(gathering, ask) : noData(gathering, ask)
  ask.observer?.onNode(node)
  const ttl = gathering.profile.nodeTtl
  const wan = !gathering.isLocal(named.datacenter) && gathering.profile.translateWanAddresses
  const place = classifyTarget(ask, type => nodeDnsAddress(node, type, wan))
  const alias: DnsRecord[] =
    typeof place === 'string' ? [] : [{ type: 'CNAME', name: ask.name, ttl, target: place.host }]
  if (!usual) return alias.length === 0 ? noData(gathering, ask) : fixedAnswers(gathering, alias)
  const texts = metadataRecords(gathering, node, ask.name, ttl)
  const inAnswer = ask.type === TXT || ask.type === ANY
  const own = ask.type !== TXT ? nodeAddressRecords(gathering, ask, node, wan) : texts.length === 0 ? alias : []
  const answers = [...own, ...(inAnswer ? texts : [])]
  const additional = inAnswer || !gathering.profile.additionalNodeMeta ? [] : texts
  return answers.length === 0 ? noData(gathering, ask, additional) : fixedAnswers(gathering, answers, { additional })
}

function nodeAddressRecords(gathering: LookupContext, ask: ZoneQuestion, node: Node, wan: boolean): DnsRecord[] {
  const ttl = gathering.profile.nodeTtl
  const place = nodeDnsAddress(node, ask.type, wan)
  if (place === undefined) return []
  if ('ip' in place) return [addressRecord(ask.name, ttl, place.ip)]
  if (!isDomainName(place.host) || sameName(place.host, ask.name)) return []
  return [{ type: 'CNAME', name: ask.name, ttl, target: place.host }, ...followHost(gathering, ask, place.host, ttl)]
}

/**
 * Answers `<hex>.addr` with the address encoded in the name. If the question is for the other family, the record goes
 * in the additional section. The owner name is lowercase, as in Consul.
 */
export function answerAddress(
  gathering: LookupContext,
  ask: ZoneQuestion,
  named: NamedQuestion & { kind: 'address' },
): AnswerSet {
  if (!gathering.isLocal(named.datacenter) && !gathering.isKnown(named.datacenter)) return noSuchName(gathering, ask)
  if (named.digits.length >> 1 !== 4 && named.digits.length >> 1 !== 16) return noData(gathering, ask)
  const address = named.digits.length % 2 === 0 ? addressFromHex(named.digits) : undefined
  if (address === undefined) return noSuchName(gathering, ask)
  const record = addressRecord(ask.name.toLowerCase(), gathering.profile.nodeTtl, address)
  const fits = ask.type === recordType.ANY || ask.type === recordType[record.type]
  return fits ? fixedAnswers(gathering, [record]) : noData(gathering, ask, [record])
}

/**
 * Returns a node's metadata as `key=value` TXT records (RFC 1464). Keys that start with `rfc1035-` yield only their
 * value.
 */
export function metadataRecords(gathering: LookupContext, node: Node, name: string, ttl: number): DnsRecord[] {
  return Object.entries(node.meta ?? {}).map(([key, value]) =>
    gathering.once(`${name} TXT ${key}`, () => ({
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
