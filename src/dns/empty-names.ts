import type { ZoneQuestion } from './cache/answer-sets.js'
import type { DnsLookupContext } from './lookup-context.js'
import { datacenterOf, parseName, type ParsedName, type ServiceName, keywords } from './names.js'
import { instancesNamed } from './records/service-records.js'
import { recordType } from './wire/protocol.js'

/**
 * The reverse name of a network. It counts as a parent whether or not a node is in that network: a client agent cannot
 * know that, and the answer reveals nothing.
 */
const reverseParent = /^(?:(?:(?:25[0-5]|2[0-4]\d|[01]?\d?\d)\.){0,3}in-addr\.|(?:[0-9a-f]\.){0,31}ip6\.)?arpa$/i

/** Whether a name that has no records of its own has names below it. */
export function isEmptyNonTerminal(context: DnsLookupContext, question: ZoneQuestion, parsed: ParsedName): boolean {
  if (parsed.kind === 'node') return context.hasNodeBelow(parsed.datacenter, parsed.node)
  if (parsed.kind === 'service') return hasServiceBelow(context, parsed)
  // `_tcp.query` is the parent of RFC 2782 names.
  if (parsed.kind === 'query') return /^_[^.]+$/.test(parsed.query) && context.isLocal(parsed.datacenter)
  if (parsed.kind === 'reverse') return reverseParent.test(question.name)
  if (parsed.kind !== 'unknown') return false
  const labels = question.name.toLowerCase().split('.')
  // `_web._tcp.consul` has only SRV records.
  const asSrv = parseName(labels, recordType.SRV, context.profile)
  if (asSrv.kind === 'service') return instancesNamed(context, asSrv).length > 0 || hasServiceBelow(context, asSrv)
  return isBranch(context, labels.slice(0, -parsed.zone.split('.').length))
}

function hasServiceBelow(context: DnsLookupContext, parsed: ServiceName): boolean {
  // `_tcp.service` and `_tag.service` are the parents of RFC 2782 names.
  if (parsed.tag === '') return parsed.service.startsWith('_') && context.hasDatacenter(parsed.datacenter)
  const instances = instancesNamed(context, { ...parsed, tag: '' })
  if (instances.some(({ service }) => service.tags.some(tag => tag.toLowerCase().endsWith(`.${parsed.tag}`))))
    return true
  // `_tcp.web.service` is the parent of the names of ports.
  const [protocol, tag = ''] = /^_(?:tcp|udp)(?:\.(.+))?$/.exec(parsed.tag) ?? []
  return (
    protocol !== undefined && instancesNamed(context, { ...parsed, tag }).some(one => one.service.ports !== undefined)
  )
}

/** Whether the labels are the end of a valid name, such as `dc1`, `node.dc1.dc` or `service.metrics.port`. */
function isBranch(context: DnsLookupContext, labels: readonly string[]): boolean {
  const [first = ''] = labels
  if (first === 'dc' && labels.length === 1) return true
  const port = labels.lastIndexOf('port')
  const isPort = port === 0 || port === 1 || (port === 2 && first === 'service')
  const datacenter = datacenterOf(labels.slice(isPort ? port + 1 : keywords.has(first) ? 1 : 0))
  return datacenter !== undefined && context.hasDatacenter(datacenter)
}
