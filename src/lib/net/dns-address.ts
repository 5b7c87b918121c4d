import { isIP, isIPv6 } from 'node:net'
import { parseHostPort } from './host-port.js'

/** Why an address cannot be used in a DNS answer, and how to fix it. */
export interface DnsAddressError {
  readonly text: string
  readonly hint: string
  /** The hint ends with the port that the address contains. */
  readonly movesPort?: true
}

/** Maximum length of a host name (RFC 1035, 2.3.4). */
const maxNameLength = 253
/** A host name label (RFC 1123, 2.1), also allowing the commonly used underscore. */
const label = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/i

/**
 * Checks that an address is an IP address or a host name, as DNS requires. Returns undefined if it is, or if it is
 * empty and falls back to the node's address. The HTTP API returns the address either way.
 */
export function dnsAddressError(address: string): DnsAddressError | undefined {
  if (address === '' || isPlainIp(address)) return undefined
  const addressError = (reason: string, hint: string): DnsAddressError => ({
    text: `${quote(address)} cannot be served over DNS: ${reason}`,
    hint,
  })
  if (/\s/.test(address)) return addressError('it contains whitespace', 'write one IP address or one host name')
  const withParts = (reason: string, hostAndPort: string): DnsAddressError => ({
    ...addressError(reason, 'write only an IP address or a host name that others can reach'),
    ...splitHint(hostAndPort),
  })
  if (address.includes('://')) return withParts('it is a URL', /:\/\/([^/?#]*)[^@]*$/.exec(address)?.[1] ?? '')
  if (address.includes('%') && isIP(address) === 6)
    return addressError('the zone after "%" is only valid on this machine', 'write an address that others can reach')
  const bracketed = /^\[([^\]]*)\](?::(\d+))?$/.exec(address)
  if (bracketed !== null && isIPv6(bracketed[1] ?? ''))
    return withParts(bracketed[2] === undefined ? 'it has brackets' : 'it has brackets and a port', address)
  if (/^[^:]+:\d+$/.test(address)) return withParts('it has a port', address)
  return hostNameError(address, addressError)
}

function hostNameError(
  address: string,
  addressError: (reason: string, hint: string) => DnsAddressError,
): DnsAddressError | undefined {
  const name = address.replace(/\.$/, '')
  const hint = 'write an IP address or a host name'
  if (name.length > maxNameLength)
    return addressError(`a host name can have at most ${maxNameLength} characters, this one has ${name.length}`, hint)
  if (/^[\d.]+$/.test(name)) return addressError('it is not a valid IPv4 address', hint)
  const bad = name.split('.').find(part => !label.test(part))
  if (bad === undefined) return undefined
  return addressError(
    bad === ''
      ? 'it has an empty label'
      : bad.length > 63
        ? 'a label is longer than 63 characters'
        : `${quote(bad)} is not a valid host name label`,
    hint,
  )
}

const isPlainIp = (address: string): boolean => isIP(address) !== 0 && !address.includes('%')

/** Proposes the host and the port separately, unless one of them is wrong by itself. */
function splitHint(hostAndPort: string): Pick<DnsAddressError, 'hint' | 'movesPort'> | undefined {
  const { host = '', port = 0 } = parseHostPort(hostAndPort, 1) ?? {}
  if (/^(?:[0:]*|0\.0\.0\.0)$/.test(host) || dnsAddressError(host) !== undefined) return undefined
  const hint = `write "${host}" as the address`
  return /:\d+$/.test(hostAndPort) ? { hint: `${hint}, and ${port} as the port`, movesPort: true } : { hint }
}

const quote = (text: string): string => JSON.stringify(text.length > 60 ? `${text.slice(0, 57)}...` : text)
