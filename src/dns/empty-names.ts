import type { ZoneQuestion } from './cache/answer-sets.js'
import type { LookupContext } from './lookup-context.js'
import { datacenterOf, readName, type NamedQuestion, type ServiceName } from './names.js'
import { instancesNamed } from './records/service-records.js'
import { recordType } from './wire/protocol.js'

/**
 * The reverse name of a network. It counts as a parent whether or not a node is in that network: a client agent cannot
 * know that, and the answer reveals nothing.
 */
const reverseParent = /^(?:(?:(?:25[0-5]|2[0-4]\d|[01]?\d?\d)\.){0,3}in-addr\.|(?:[0-9a-f]\.){0,31}ip6\.)?arpa$/i

/** Whether a name that has no records of its own has names below it. */
export function isEmptyNonTerminal(context: LookupContext, ask: ZoneQuestion, named: NamedQuestion): boolean {
  if (named.kind === 'node') return context.hasNodeBelow(named.datacenter, named.node)
  if (named.kind === 'service') return hasServiceBelow(context, named)
  // `_tcp.query` is the parent of RFC 2782 names.
  if (named.kind === 'query') return /^_[^.]+$/.test(named.query) && context.isLocal(named.datacenter)
  if (named.kind === 'reverse') return reverseParent.test(ask.name)
  if (named.kind !== 'unknown') return false
  const labels = ask.name.toLowerCase().split('.')
  // `_web._tcp.consul` has only SRV records.
  const asSrv = readName(labels, recordType.SRV, context.profile)
  if (asSrv.kind === 'service') return instancesNamed(context, asSrv).length > 0 || hasServiceBelow(context, asSrv)
  return isBranch(context, labels.slice(0, -named.zone.split('.').length))
}

function hasServiceBelow(context: LookupContext, named: ServiceName): boolean {
  // `_tcp.service` and `_tag.service` are the parents of RFC 2782 names.
  if (named.tag === '') return named.service.startsWith('_') && context.hasDatacenter(named.datacenter)
  const instances = instancesNamed(context, { ...named, tag: '' })
  if (instances.some(({ service }) => service.tags.some(tag => tag.toLowerCase().endsWith(`.${named.tag}`))))
    return true
  // `_tcp.web.service` is the parent of the names of ports.
  const [protocol, tag = ''] = /^_(?:tcp|udp)(?:\.(.+))?$/.exec(named.tag) ?? []
  return (
    protocol !== undefined && instancesNamed(context, { ...named, tag }).some(one => one.service.ports !== undefined)
  )
}

const keywords = new Set(['service', 'node', 'query', 'addr'])

/** Whether the labels are the end of a valid name, such as `dc1`, `node.dc1.dc` or `service.metrics.port`. */
function isBranch(context: LookupContext, labels: readonly string[]): boolean {
  const [first = ''] = labels
  if (first === 'dc' && labels.length === 1) return true
  const port = labels.lastIndexOf('port')
  const isPort = port === 0 || port === 1 || (port === 2 && first === 'service')
  const datacenter = datacenterOf(labels.slice(isPort ? port + 1 : keywords.has(first) ? 1 : 0))
  return datacenter !== undefined && context.hasDatacenter(datacenter)
}
