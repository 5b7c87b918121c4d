import type { InstanceJson, ServiceJson } from '../model/api/catalog.js'
import { matches } from './components/search.js'
import { linkTo } from './route.js'

/** Identifies an instance in a datacenter. It is the value of the query parameter `instance`. */
export const instanceKey = ({ Node, Service }: Pick<InstanceJson, 'Node' | 'Service'>): string =>
  `${Node.Node}/${Service.ID}`

/** Returns the link that opens an instance on the page of its service, and scrolls to it. */
export const linkToInstance = (
  instance: Pick<InstanceJson, 'Node' | 'Service'>,
  query: { readonly dc?: string } = {},
) => linkTo(['services', instance.Service.Service], { ...query, instance: instanceKey(instance) })

export function endpointOf({ Node, Service: { Address, Port } }: Pick<InstanceJson, 'Node' | 'Service'>): string {
  const address = Address === '' ? Node.Address : Address
  return `${address.includes(':') ? `[${address}]` : address}:${Port}`
}

const namedPorts = ({ Ports = [] }: ServiceJson): readonly string[] => Ports.map(({ Port }) => String(Port))

/** Whether a search matches an instance's ID, service, node, address, ports or tags. */
export function matchesInstance(search: string, instance: InstanceJson): boolean {
  const { Node, Service } = instance
  return matches(
    search,
    Service.ID,
    Service.Service,
    Node.Node,
    endpointOf(instance),
    ...namedPorts(Service),
    ...(Service.Tags ?? []),
  )
}
