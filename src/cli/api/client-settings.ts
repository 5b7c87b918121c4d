import fs from 'node:fs'
import path from 'node:path'
import { decodeText } from '../../lib/text/decode-text.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { boolFlag, flagIsSet, flagValue, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { parseBool } from '../../lib/text/parse-bool.js'
import type { TlsFiles } from '../../lib/net/certificates/tls-settings.js'
import type { tlsFileErrorCodes, KeyMaterial } from '../../lib/tls/index.js'
import type { Io } from '../output/io.js'
import { readSettingsFile, type FileSettings } from './settings-file.js'

export interface ClientSettings {
  readonly target:
    | { readonly kind: 'tcp'; readonly tls: boolean; readonly host: string; readonly port: number }
    | { readonly kind: 'unix'; readonly path: string }
  /** What to do if the target cannot be reached, if another flag than `-http-addr` specifies it. */
  readonly addressHint?: string | undefined
  readonly token: string
  /** Whether the local credential may be used. A token that is specified but empty also rules it out. */
  readonly usesLocalCredential?: boolean
  /** `user:password`, or '' for none. */
  readonly auth: string
  /** PEM data and server name; undefined if not set. */
  readonly tls: {
    readonly ca: KeyMaterial['ca']
    readonly pair: KeyMaterial['pair']
    readonly serverName: string | undefined
    readonly verify: boolean
  }
  readonly datacenter: string
  readonly stale: boolean
  /** '' for none. Agents reject a namespace or partition, as Consul Community Edition does. */
  readonly namespace: string
  readonly partition: string
}

/** Flags accepted by every command that connects to an agent. */
export const clientFlags: readonly FlagSpec[] = [
  stringFlag(
    'http-addr',
    'ADDRESS',
    'agent address: host:port, http(s)://host:port or unix:///path (default 127.0.0.1:8500; MUSTER_HTTP_ADDR, CONSUL_HTTP_ADDR)',
  ),
  stringFlag('token', 'TOKEN', 'ACL token (MUSTER_HTTP_TOKEN, CONSUL_HTTP_TOKEN)'),
  stringFlag(
    'token-file',
    'FILE',
    'file that contains the ACL token (MUSTER_HTTP_TOKEN_FILE, CONSUL_HTTP_TOKEN_FILE); overrides -token',
  ),
  stringFlag('ca-file', 'FILE', "PEM file with the CA of the agent's certificate"),
  stringFlag('ca-path', 'DIR', 'directory of PEM files with CA certificates'),
  stringFlag('client-cert', 'FILE', 'PEM file with the client certificate'),
  stringFlag('client-key', 'FILE', 'PEM file with the client key'),
  stringFlag('tls-server-name', 'NAME', "name to expect in the agent's certificate"),
]

export const serverFlags: readonly FlagSpec[] = [
  stringFlag('datacenter', 'NAME', "datacenter to query (default: the agent's)"),
  boolFlag('stale', 'allow any server to respond, even without a leader'),
]

/** Consul Enterprise tenancy flags. They are sent to the agent, which rejects them. */
export const tenancyFlags: readonly FlagSpec[] = [
  stringFlag('namespace', 'NAME', 'Consul Enterprise only; any value is rejected (MUSTER_NAMESPACE, CONSUL_NAMESPACE)'),
  stringFlag('partition', 'NAME', 'Consul Enterprise only; any value is rejected'),
]

/** Flag groups shared by many commands, with their headings in the reference. */
export const sharedFlags: readonly { readonly heading: string; readonly flags: readonly FlagSpec[] }[] = [
  { heading: 'Options to reach an agent', flags: clientFlags },
  { heading: 'Options of reading from servers', flags: serverFlags },
  { heading: 'Options of paid editions', flags: tenancyFlags },
]

/**
 * Resolves the connection settings. Precedence: flags, MUSTER_* and CONSUL_* variables, the nearest settings file at or
 * above the working directory, defaults.
 * @throws MusterError CLI_SETTINGS naming the invalid source
 */
export async function clientSettings(flags: ParsedFlags, io: Io): Promise<ClientSettings> {
  const file = await readSettingsFile(io)
  const pick = (flag: string, variable: string, key: keyof FileSettings): string | undefined =>
    flagValue(flags, flag) ?? variableValue(io.env, variable) ?? file[key]
  const address = pick('http-addr', 'HTTP_ADDR', 'address') ?? '127.0.0.1:8500'
  const files = {
    caFile: pick('ca-file', 'CACERT', 'caFile'),
    caPath: pick('ca-path', 'CAPATH', 'caPath'),
    certFile: pick('client-cert', 'CLIENT_CERT', 'clientCert'),
    keyFile: pick('client-key', 'CLIENT_KEY', 'clientKey'),
  }
  const tokenSource = [
    { inFile: flagValue(flags, 'token-file'), plain: flagValue(flags, 'token') },
    { inFile: variableValue(io.env, 'HTTP_TOKEN_FILE'), plain: variableValue(io.env, 'HTTP_TOKEN') },
    { inFile: file.tokenFile, plain: file.token },
  ].find(one => one.inFile !== undefined || one.plain !== undefined)
  return {
    target: parseAddress(address, boolVariable(io, 'HTTP_SSL', false)),
    token: tokenSource === undefined ? '' : token(tokenSource, io.cwd),
    usesLocalCredential: tokenSource === undefined,
    auth: variableValue(io.env, 'HTTP_AUTH') ?? '',
    tls: {
      ...(await keyMaterial(files, io.cwd)),
      serverName: pick('tls-server-name', 'TLS_SERVER_NAME', 'tlsServerName'),
      verify: boolVariable(io, 'HTTP_SSL_VERIFY', true),
    },
    datacenter: flagValue(flags, 'datacenter') ?? file.datacenter ?? '',
    stale: flagIsSet(flags, 'stale'),
    namespace: flagValue(flags, 'namespace') ?? variableValue(io.env, 'NAMESPACE') ?? '',
    partition: flagValue(flags, 'partition') ?? '',
  }
}

/** `MUSTER_HTTP_ADDR` before `CONSUL_HTTP_ADDR`, trimmed; an empty variable counts as unset. */
function variableValue(env: Io['env'], name: string): string | undefined {
  // A password may end in a space.
  const clean = (value = ''): string => (name === 'HTTP_AUTH' ? value.replace(/[\r\n]+$/, '') : value.trim())
  return [env[`MUSTER_${name}`], env[`CONSUL_${name}`]].map(clean).find(isNonEmpty)
}

/** Parses a boolean variable. An invalid value is an error, because counting it as false would turn TLS off. */
function boolVariable(io: Io, name: string, defaultValue: boolean): boolean {
  const text = variableValue(io.env, name)
  if (text === undefined) return defaultValue
  const value = parseBool(text)
  if (value === undefined)
    throw new MusterError('CLI_SETTINGS', `CONSUL_${name} (or MUSTER_${name}) is "${text}"`, {
      hint: 'write true or false',
    })
  return value
}

function parseAddress(address: string, ssl: boolean): ClientSettings['target'] {
  if (address.startsWith('unix://')) return { kind: 'unix', path: address.slice('unix://'.length) }
  // Brackets may hold an IPv4 address too, so that `[$(HOST_IP)]:8500` works for both families.
  const plain = address.replace(/\[([\d.]+)\]/, '$1')
  const text = plain.includes('://') ? plain : `${ssl ? 'https' : 'http'}://${plain}`
  const url = /^https?:/.test(text) && URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined) {
    throw new MusterError('CLI_SETTINGS', `"${address}" is not a valid agent address`, {
      hint: 'write host:port, http(s)://host:port or unix:///path',
    })
  }
  const tls = url.protocol === 'https:'
  return {
    kind: 'tcp',
    tls,
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? (tls ? 443 : 80) : Number(url.port),
  }
}

/** A token specified as a file or as a literal value. */
interface TokenSource {
  readonly inFile: string | undefined
  readonly plain: string | undefined
}

/** A file overrides a literal token only within a source, so `-token` overrides a token file from the environment. */
function token({ inFile, plain = '' }: TokenSource, cwd: string): string {
  if (inFile === undefined) return plain.trim()
  try {
    return decodeText(fs.readFileSync(path.resolve(cwd, inFile)), 'the file').trim()
  } catch (error) {
    throw new MusterError('CLI_SETTINGS', `cannot read ${inFile}: ${errorMessage(error)}`, {
      hint: 'the file is set by -token-file, MUSTER_HTTP_TOKEN_FILE, CONSUL_HTTP_TOKEN_FILE or .musterrc',
    })
  }
}

/** The flag to mention for each TLS file error code. */
const fileFlags: Readonly<Record<keyof typeof tlsFileErrorCodes, string>> = {
  TLS_CA_FILE: '-ca-file (or CONSUL_CACERT)',
  TLS_CA_PATH: '-ca-path (or CONSUL_CAPATH)',
  TLS_CERT_FILE: '-client-cert (or CONSUL_CLIENT_CERT)',
  TLS_KEY_FILE: '-client-key (or CONSUL_CLIENT_KEY)',
}

/**
 * Reads the CA certificates and the client key pair.
 * @throws MusterError CLI_SETTINGS naming the flag for the invalid file
 */
async function keyMaterial(
  files: { readonly [File in keyof TlsFiles]: string | undefined },
  cwd: string,
): Promise<KeyMaterial> {
  if ((files.certFile === undefined) !== (files.keyFile === undefined)) {
    throw new MusterError('CLI_SETTINGS', 'both client cert and client key must be provided', {
      hint: 'set both -client-cert and -client-key (or CONSUL_CLIENT_CERT and CONSUL_CLIENT_KEY)',
    })
  }
  if (Object.values(files).every(file => file === undefined)) return { ca: undefined, pair: undefined }
  // Imported lazily because most commands use plaintext HTTP.
  const { readTlsFiles } = await import('../../lib/tls/index.js')
  const resolvePath = (file: string | undefined): string => (file === undefined ? '' : path.resolve(cwd, file))
  const { caFile, caPath, certFile, keyFile } = files
  try {
    return readTlsFiles({
      caFile: resolvePath(caFile),
      caPath: resolvePath(caPath),
      certFile: resolvePath(certFile),
      keyFile: resolvePath(keyFile),
    })
  } catch (cause) {
    if (!(cause instanceof MusterError)) throw cause
    const flag = fileFlags[cause.code as keyof typeof tlsFileErrorCodes]
    throw new MusterError('CLI_SETTINGS', cause.message, {
      cause,
      hint: `${cause.hint === undefined ? '' : `${cause.hint}; `}the path is set by ${flag}`,
    })
  }
}
