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
