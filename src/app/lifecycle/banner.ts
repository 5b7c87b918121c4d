import { bracketed, hostPort } from '../../lib/net/host-port.js'
import { consentNotice, type Declared, type LoadedFile, type Settings } from '../../config/index.js'
import { version } from '../../version.js'
import type { DnsAddress } from '../../dns/index.js'
import { count } from '../../lib/text/count.js'
import { platform } from '../../lib/platform/index.js'
import { isWildcard } from '../../lib/net/listen.js'

/** An HTTP listener address. Port 0 means a Unix socket. */
interface HttpAddress {
  readonly scheme: 'http' | 'https'
  readonly host: string
  readonly port: number
  readonly url: string
}

/** The banner's data, collected once all listeners are open. */
export interface BannerData {
  readonly settings: Settings
  readonly nodeId: string
  readonly http: readonly HttpAddress[]
  readonly dns: readonly DnsAddress[]
  /** Bound cluster ports (0 if not bound), and whether other agents can authenticate on them. */
  readonly cluster: { readonly lan: number; readonly wan: number; readonly encrypted: boolean }
  readonly configPaths: readonly string[]
  readonly files: readonly LoadedFile[]
  readonly declared: Declared
  /** Name of a service that currently resolves, for the example commands. */
  readonly exampleService: string
  /** Milliseconds from process start to ready. */
  readonly startupMs: number
}

/**
 * Returns the startup banner: the fields of Consul's banner under the same names, a summary of the config files, and
 * two example commands that are ready to run.
 */
export function banner(data: BannerData): string {
  const { settings, nodeId, declared } = data
  const {
    autoEncrypt,
    tls: { internalRpc },
  } = settings
  const addressesFor = (scheme: HttpAddress['scheme']): readonly HttpAddress[] =>
    data.http.filter(address => address.scheme === scheme)
  const checks =
    declared.checks.size
    + [...declared.services.values()].reduce((sum, { definition }) => sum + definition.checks.length, 0)
  const rows: [string, string][] = [
    ['Version', `'${version}'`],
    ['Node ID', `'${nodeId}'`],
    ['Node name', `'${settings.nodeName}'`],
    ['Datacenter', `'${settings.datacenter}' (Segment: '<all>')`],
    ['Server', `${settings.server} (Bootstrap: ${settings.bootstrap || settings.bootstrapExpect === 1})`],
    [
      'Client Addr',
      `[${settings.clientAddrs.join(' ')}] (HTTP: ${port(addressesFor('http'))}, HTTPS: ${port(addressesFor('https'))}, gRPC: -1, DNS: ${port(data.dns)})`,
    ],
    ['Cluster Addr', `${settings.advertiseAddr} (LAN: ${bound(data.cluster.lan)}, WAN: ${bound(data.cluster.wan)})`],
    [
      'Encrypt',
      `Gossip: ${data.cluster.encrypted}, TLS-Outgoing: ${internalRpc.verifyOutgoing}, TLS-Incoming: ${internalRpc.verifyIncoming}, Auto-Encrypt-TLS: ${autoEncrypt.tls || autoEncrypt.allowTls}`,
    ],
    ...insecureRow(settings),
    ['Store', storeOf(settings)],
    [
      'Config',
      data.configPaths.length === 0
        ? 'no files'
        : `${data.configPaths.join(' ')} (${count(data.files.length, 'file')}${settings.autoReloadConfig ? ', watched' : ''})`,
    ],
    ['Declared', `${count(declared.services.size, 'service')}, ${count(checks, 'check')}`],
    ...webUiRow(data),
  ]
  const width = Math.max(...rows.map(([name]) => name.length)) + 6
  return [
    '==> Starting muster agent...',
    ...rows.map(([name, value]) => `${name.padStart(width)}: ${value}`),
    '',
    `==> muster agent running! Ready in ${(data.startupMs / 1000).toFixed(2)} s. Look next:`,
    ...examples(data),
    '',
    '==> Log data will now stream in as it occurs:',
    '',
    '',
  ].join('\n')
}

function insecureRow(settings: Settings): [string, string][] {
  const notice = consentNotice(settings)
  return notice === undefined ? [] : [['Insecure', notice]]
}

/** A browser cannot open a Unix socket, so an agent that listens only on one has no such row. */
function webUiRow({ settings: { ui }, http }: BannerData): [string, string][] {
  const address = http.find(({ port }) => port !== 0)
  return address !== undefined && (ui.enabled || ui.dir !== '') ? [['Web UI', baseUrl(address) + ui.contentPath]] : []
}

const bound = (port: number): string => (port === 0 ? 'off' : String(port))

function storeOf({ engine, dataDir, bootstrapExpect, etcd, advertiseAddr, ports }: Settings): string {
  switch (engine) {
    case 'memory':
      return 'memory (-dev: nothing is persisted)'
    case 'lmdb':
      return `LMDB in ${dataDir}`
    case 'etcd':
      return `etcd in ${dataDir}, for other servers at ${hostPort(advertiseAddr, ports.server)}${bootstrapExpect > 1 ? ` (${bootstrapExpect} servers expected)` : ''}`
    case 'external':
      return `etcd at ${etcd.endpoints.join(' ')}`
    case 'none':
      return 'on the servers (this is a client agent)'
  }
}

function examples({ settings, http, dns, exampleService }: BannerData): string[] {
  const lines: string[] = []
  const [firstDns] = dns
  const [firstHttp] = http
  const name = `${exampleService}.service.${settings.domain}`
  if (firstDns !== undefined)
    lines.push(`      ${platform.advice.queryDns(reachable(firstDns.address), firstDns.port, name, 'SRV')}`)
  if (firstHttp !== undefined)
    lines.push(`      curl ${curlTarget(firstHttp)}/v1/health/service/${exampleService}?pretty`)
  return lines
}

const curlTarget = (address: HttpAddress): string =>
  address.port === 0
    ? `--unix-socket ${address.url.replace('unix://', '')} ${address.scheme}://localhost`
    : baseUrl(address)

const baseUrl = ({ scheme, host, port }: HttpAddress): string => `${scheme}://${bracketed(reachable(host))}:${port}`

const port = (bound: readonly { readonly port: number }[]): number => bound[0]?.port ?? -1

/** Maps a wildcard bind address to the loopback address, which a client can connect to. */
const reachable = (address: string): string => (isWildcard(address) ? '127.0.0.1' : address)
