/*
 * A pinned address, `ip:port/ID`, reaches only a server with that cluster ID. The RPC client accepts one wherever it
 * accepts an address, and gives it its own connections and health record.
 */

/** Without an ID, the address reaches any cluster. */
export const pinAddress = (address: string, clusterId: string | undefined): string =>
  clusterId === undefined ? address : `${address}/${clusterId}`

export const unpinned = (address: string): string => address.split('/')[0] ?? address

export const pinnedId = (address: string): string | undefined => address.split('/')[1]
