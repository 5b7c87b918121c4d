import type { Node, Service } from './types.js'

/** Selects which of an entry's addresses a client gets. */
export interface AddressTranslation {
  readonly node: (node: Node) => Node
  readonly service: (service: Service) => Service
}

export const noTranslation: AddressTranslation = { node: node => node, service: service => service }

/**
 * Substitutes the WAN address, and a service's WAN port, where there is one. Used for agents of other datacenters with
 * `translate_wan_addrs`.
 */
export const wanTranslation: AddressTranslation = {
  node: node => {
    const wan = node.taggedAddresses?.wan ?? ''
    return wan === '' ? node : { ...node, address: wan }
  },
  service: service => {
    const wan = service.taggedAddresses?.wan
    if (wan === undefined || wan.address === '') return service
    const port = wan.port > 0 ? wan.port : service.port
    const ports = service.ports?.map(one => (one.default ? { ...one, port } : one))
    return { ...service, address: wan.address, port, ...(ports !== undefined && { ports }) }
  },
}
