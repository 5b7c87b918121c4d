import { isIP } from 'node:net'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { createCertificate, readIssuer, type Issuer } from '../../lib/tls/index.js'
import type { CliCommand } from '../command.js'
import type { Io } from '../output/io.js'
import { daysFlag, domainFlag, freeName, newFileKey, randomSerial, readText, savePair, validity } from './files.js'

const defaultDays = 365
const kinds = ['server', 'client', 'cli'] as const
type CertificateRole = (typeof kinds)[number]

export const command: CliCommand = {
  usage: 'tls cert create (-server | -client | -cli) [options]',
  description:
    'Creates a certificate and key for a server, a client agent or the CLI, signed by the CA from "muster tls ca create". Writes both to the current directory.',
  examples: [
    ['muster tls cert create -server', 'dc1-server-consul-0.pem and dc1-server-consul-0-key.pem'],
    [
      'muster tls cert create -client -additional-ipaddress 10.0.0.7',
      'for a client agent that is reached by IP address',
    ],
    ['muster tls cert create -cli', 'for -client-cert and -client-key'],
  ],
  flags: [
    boolFlag('server', 'for a server'),
    boolFlag('client', 'for a client agent'),
    boolFlag('cli', 'for the CLI and other API clients'),
    stringFlag('dc', 'NAME', 'the datacenter (default dc1)'),
    domainFlag,
    stringFlag('node', 'NAME', 'with -server: include the name of this node'),
    daysFlag(defaultDays),
    stringFlag('ca', 'FILE', 'CA certificate (default DOMAIN-agent-ca.pem)'),
    stringFlag('key', 'FILE', 'CA key (default DOMAIN-agent-ca-key.pem)'),
    stringFlag('additional-dnsname', 'NAME', 'additional DNS name for the certificate. Repeatable', {
      repeatable: true,
    }),
    stringFlag('additional-ipaddress', 'ADDRESS', 'additional IP address for the certificate. Repeatable', {
      repeatable: true,
    }),
  ],
  rejectsArguments:
    'specify names with -dc or -node, and repeat -additional-dnsname or -additional-ipaddress for each value',
  run(flags, io) {
    const kind = kindOf(flags)
    const dc = flagValue(flags, 'dc') ?? 'dc1'
    const domain = flagValue(flags, 'domain') ?? 'consul'
    const content = { ...namesFor(kind, `${dc}.${domain}`, flags), ...validity(flags, defaultDays) }
    if (kind === 'server') io.err(serverWarning)
    const issuer = loadCa(flags, domain, io)
    const key = newFileKey()
    const name = freeName(number => `${dc}-${kind}-${domain}-${number}`, io)
    const certificate = createCertificate({ kind: 'end', key, serial: randomSerial(), issuer, ...content })
    savePair({ name, certificate, key }, io)
    return Promise.resolve(0)
  },
}

const serverWarning = `==> WARNING: anyone with a server certificate can impersonate a server and receive all data,\n    including tokens and keys. Keep it on that server and protect it like the CA key.\n`

function kindOf(flags: ParsedFlags): CertificateRole {
  const [kind, second] = kinds.filter(name => flagIsSet(flags, name))
  if (kind === undefined || second !== undefined)
    throw new MusterError('USAGE', 'Please provide either -server, -client, or -cli')
  if (kind !== 'server' && flagValue(flags, 'node') !== undefined)
    throw new MusterError('USAGE', '-node requires -server')
  return kind
}

/**
 * Returns a certificate's names and key usages, matching Consul's. Agents connect to each other, so theirs allow both
 * server and client authentication.
 */
function namesFor(kind: CertificateRole, zone: string, flags: ParsedFlags) {
  const commonName = `${kind}.${zone}`
  // Consul ignores additional names for CLI certificates and sets no extended key usage on them.
  if (kind === 'cli') return { commonName, names: { dns: [commonName, 'localhost'] } }
  const valuesOf = (name: string): readonly string[] => flags.values.get(name) ?? []
  const addresses = valuesOf('additional-ipaddress')
  const invalid = addresses.find(address => isIP(address) === 0 || address.includes('%'))
  if (invalid !== undefined)
    throw new MusterError('USAGE', `-additional-ipaddress must be an IP address, found "${invalid}"`)
  const node = flagValue(flags, 'node')
  const baseNames = node === undefined ? [commonName] : [`${node}.${commonName}`, commonName]
  return {
    commonName,
    names: { dns: [...valuesOf('additional-dnsname'), ...baseNames, 'localhost'], ip: [...addresses, '127.0.0.1'] },
    purposes: ['server', 'client'] as const,
  }
}

function loadCa(flags: ParsedFlags, domain: string, io: Io): Issuer {
  const certFile = flagValue(flags, 'ca') ?? `${domain}-agent-ca.pem`
  const keyFile = flagValue(flags, 'key') ?? `${domain}-agent-ca-key.pem`
  const certificate = readText(certFile, 'Error reading CA', io)
  const key = readText(keyFile, 'Error reading CA key', io)
  io.out(`==> Using ${certFile} and ${keyFile}\n`)
  try {
    return readIssuer(certificate, key)
  } catch (cause) {
    throw new MusterError('CLI_FILE', `${certFile} and ${keyFile} cannot sign: ${errorMessage(cause)}`, { cause })
  }
}
