import type { CheckData, NodeData, ServiceData } from '../../catalog/index.js'
import type { ServiceDefinition, Settings } from '../../config/index.js'
import { nodeMetaOf } from '../../consul-version.js'
import type { LocalCheck } from '../api.js'
import { storedOutput } from '../../model/catalog/entry-limits.js'
import { localityField } from '../../model/catalog/locality.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

/** Returns this node's catalog entry. As in Consul, its meta always includes an empty network segment. */
export function nodeData(settings: Settings, nodeId: string): NodeData {
  const family = (address: string): string => (address.includes(':') ? 'ipv6' : 'ipv4')
  const lan = settings.advertiseAddr
  const wan = settings.advertiseAddrWan === '' ? lan : settings.advertiseAddrWan
  return {
    node: settings.nodeName,
    id: nodeId,
    address: lan,
    taggedAddresses: {
      lan,
      wan,
      [`lan_${family(lan)}`]: lan,
      [`wan_${family(wan)}`]: wan,
      ...settings.taggedAddresses,
    },
    meta: { ...nodeMetaOf(settings), 'consul-network-segment': '' },
    ...localityField(settings.locality),
  }
}

/** Converts a local service to a catalog write. */
export const serviceData = (node: string, service: ServiceDefinition): ServiceData =>
  Object.assign(serviceFields.read(service), { node })

/** Returns a check's interval and timeout for display, such as `10s`, or '' if unset. */
export function checkTimes({ definition }: Pick<LocalCheck, 'definition'>): {
  readonly interval: string
  readonly timeout: string
} {
  const { Interval: interval, Timeout: timeout } = definition?.written ?? {}
  return { interval: typeof interval === 'string' ? interval : '', timeout: typeof timeout === 'string' ? timeout : '' }
}

/**
 * Converts a local check to a catalog write. Omits the definition, which may contain credentials and which other nodes
 * do not need.
 */
export function checkData(node: string, check: LocalCheck): CheckData {
  const { interval, timeout } = checkTimes(check)
  return checkFields.read({
    ...check,
    node,
    output: storedOutput(check.output),
    definition: {},
    interval: interval || undefined,
    timeout: timeout || undefined,
  })
}
