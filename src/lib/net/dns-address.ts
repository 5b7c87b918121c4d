import { isIP, isIPv6 } from 'node:net'

/** Why an address cannot be used in a DNS answer, and how to fix it. */
export interface DnsAddressError {
  readonly text: string
  readonly hint: string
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
  if (address.includes('://')) return addressError('it is a URL', 'write the host alone, and its port into "port"')
  if (address.includes('%') && isIP(address) === 6)
    return addressError('the zone after "%" is only valid on this machine', 'write an address that others can reach')
  const bracketed = /^\[([^\]]*)\](?::(\d+))?$/.exec(address)
  if (bracketed !== null && isIPv6(bracketed[1] ?? '')) {
    const [, inside = '', port] = bracketed
    return addressError(port === undefined ? 'it has brackets' : 'it has brackets and a port', withPort(inside, port))
  }
  const [, host = '', port] = /^([^:]+):(\d+)$/.exec(address) ?? []
  if (port !== undefined) return addressError('it has a port', withPort(host, port))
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

const withPort = (host: string, port: string | undefined): string =>
  `write "address": "${host}"${port === undefined ? '' : `, "port": ${port}`}`

const quote = (text: string): string => JSON.stringify(text.length > 60 ? `${text.slice(0, 57)}...` : text)
