// An image can expose every port, so no lookup scans the list.
import { grouped } from '../../../lib/data/grouped.js'
import type { Container, ContainerPort } from './container.js'
import { memoizeWeakly } from '../../../lib/data/memoize.js'

interface PortIndex {
  /** The entries of a port inside the container, one for each protocol. */
  readonly byInner: ReadonlyMap<number, readonly ContainerPort[]>
  /** The entries that are published on a port of the host. */
  readonly byHost: ReadonlyMap<number, readonly { readonly inner: ContainerPort; readonly address: string }[]>
}

const indexOf = memoizeWeakly((ports: Container['ports']): PortIndex => ({
  byInner: grouped(ports, ({ port }) => port),
  byHost: grouped(
    ports.flatMap(inner => inner.bindings.map(binding => ({ ...binding, inner }))),
    ({ port }) => port,
  ),
}))

export const portIndex = ({ ports }: Container): PortIndex => indexOf(ports)
