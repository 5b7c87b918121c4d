export interface InterfaceAddress {
  readonly name: string
  readonly address: string
  readonly family: 4 | 6
  /** Network prefix length. Defaults to the full address length. */
  readonly prefix?: number
  /** The interface's kernel flags (netdevice(7)). If omitted, it is assumed to be up. */
  readonly flags?: number
  /** Whether the default route uses this interface. */
  readonly isDefault?: boolean
  /** The interface has no carrier. Templates see it; it is never advertised by default. */
  readonly isIdle?: boolean
}

export type NamedAddress = Pick<InterfaceAddress, 'name' | 'address'>

/** The address that the agent advertised last. It decides if the machine has several. */
export interface AddressChoice {
  readonly current: NamedAddress
  /** The address that the agent has had to give up for one on another interface, and returns to. */
  readonly previous: NamedAddress | undefined
}
