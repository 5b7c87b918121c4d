import os from 'node:os'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { idleInterfaces } from './idle-interfaces.js'
import type { InterfaceAddress } from './interface-address.js'

/**
 * Returns the addresses of this machine's interfaces, including loopback. On Linux, adds the interface flags and the
 * default route.
 */
export function machineInterfaces(): readonly InterfaceAddress[] {
  const read = (file: string): string => tryReadFile(`/proc/net/${file}`) ?? ''
  const leaving = defaultInterface(read('route'))
  const running = Object.entries(os.networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(({ address, family, cidr }): InterfaceAddress => ({
      name,
      address,
      family: family === 'IPv4' ? 4 : 6,
      ...(cidr === null ? {} : { prefix: Number(cidr.split('/')[1]) }),
    })),
  )
  return [...running, ...idleInterfaces(running, read)].map(one => {
    const flags = Number(tryReadFile(`/sys/class/net/${one.name}/flags`)?.trim())
    return { ...one, isDefault: one.name === leaving, ...(flags > 0 ? { flags } : {}) }
  })
}

/** Parses /proc/net/route and returns the interface of the default route with the lowest metric, if any. */
export function defaultInterface(routes: string): string | undefined {
  const found = routes
    .split('\n')
    .slice(1)
    .map(line => line.split('\t'))
    .flatMap(([name = '', destination, , , , , metric, mask]) =>
      destination === '00000000' && mask === '00000000' ? [{ name, metric: Number(metric) }] : [],
    )
  return found.sort((a, b) => a.metric - b.metric)[0]?.name
}
