import { isIP, isIPv6 } from 'node:net'
import { quote } from '../read/key-diagnostic.js'
import type { SettingsReader } from './settings-reader.js'
import { parseIp } from './template/ip-address.js'

/** Returns and validates the CIDR list under a key. */
export function networks(reader: SettingsReader, key: string): readonly string[] {
  const list = reader.list(key)
  list.forEach((network, i) => {
    if (isCidr(network)) return
    reader.report(`${key}[${i}]`, {
      code: 'bad-cidr',
      message: `a network must be in CIDR notation, found ${quote(network)}`,
      // An address that ends in zeros is meant as a network, whose size is unknown.
      hint:
        isIP(network) === 0 || /(?:\.0|::)$/.test(network)
          ? 'write e.g. "192.0.2.0/24"'
          : `write "${network}/${isIPv6(network) ? 128 : 32}"`,
    })
  })
  return list
}

/** The zone of an IPv6 address is ignored. */
const isCidr = (text: string): boolean =>
  text.includes('/') && isIP(text.replace(/\/.*/, '')) !== 0 && parseIp(text.replace(/%[^/]*/, '')) !== undefined
