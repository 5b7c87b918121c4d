// An agent opens no port beyond loopback through which a caller without a credential could read or change data.

import { hostPort } from '../../lib/net/host-port.js'
import { isLoopback } from '../../lib/net/listen.js'
import { deniesByDefault, type Settings } from '../settings.js'
import type { Diagnostic, Origin } from '../types.js'
import { hasClusterConsent, verifiesAgents } from './cluster-consent.js'
import { hasConsent, isSingleServer } from '../mode.js'

export const insecurePortCode = 'insecure-port'

type PortSettings = Omit<Settings, 'insecurePorts'>

/** A port on which other machines need no credential. */
interface UnprotectedPort {
  readonly kind: 'HTTP' | 'HTTPS' | 'cluster'
  /** With the port number. An address template that has no address yet is shown as it is written. */
  readonly address: string
  /** Whether the operator has agreed to it. */
  readonly hasConsent: boolean
}

/**
 * Returns the ports beyond loopback that admit a caller without a credential. DNS is exempt, since answering anyone is
 * its purpose.
 * @param hasKey whether the agent has an encryption key, in its settings or in its data directory
 */
export function unprotectedPorts(settings: PortSettings, hasKey: boolean): readonly UnprotectedPort[] {
  const { tls, encryption, ports, cluster, server, engine } = settings
  const beyondLoopback = (hosts: readonly string[], port: number): readonly string[] =>
    hosts
      .filter(host => port >= 0 && !isLoopback(host) && !host.startsWith('unix://'))
      .map(host => hostPort(host, port))
  const apiAddresses = (kind: 'http' | 'https'): readonly string[] => {
    const { text, isPending } = settings.writtenAddresses[kind]
    return isPending && ports[kind] >= 0 ? [text] : beyondLoopback(settings.addresses[kind], ports[kind])
  }
  const denies = deniesByDefault(settings)
  // Only ACLs decide who gets an auto_encrypt certificate.
  const isOpenToStrangers = !verifiesAgents(settings, hasKey) || (settings.autoEncrypt.allowTls && !denies)
  // An agent that has yet to enroll opens no cluster port.
  const admitsAgents = isOpenToStrangers && settings.enrollment !== 'pending'
  // etcd accepts plaintext whenever it sends plaintext, and it uses no certificate files.
  const isRaftEncrypted = hasKey && (encryption.encryptVerifyOutgoing || tls.internalRpc.verifyOutgoing)
  const clusterAddresses = [
    ...(engine === 'etcd' && !isRaftEncrypted ? beyondLoopback([settings.bindAddr], ports.server) : []),
    ...(admitsAgents ? beyondLoopback([cluster.lanBind], ports.serfLan) : []),
    ...(admitsAgents && server ? beyondLoopback([cluster.wanBind], ports.serfWan) : []),
  ]
  const portsOf = (kind: UnprotectedPort['kind'], addresses: readonly string[]): readonly UnprotectedPort[] =>
    addresses.map(address => ({
      kind,
      address,
      hasConsent: kind === 'cluster' ? hasClusterConsent(settings) : hasConsent(settings),
    }))
  return [
    ...portsOf('HTTP', denies ? [] : apiAddresses('http')),
    ...portsOf('HTTPS', denies || tls.https.verifyIncoming ? [] : apiAddresses('https')),
    ...portsOf('cluster', clusterAddresses),
  ]
}

/** The settings that can open each kind of port, in order of precedence. */
const openingKeys = {
  HTTP: ['addresses.http', 'client_addr'],
  HTTPS: ['addresses.https', 'client_addr'],
  cluster: ['serf_lan', 'bind_addr', 'advertise_addr', 'retry_join', 'start_join', 'bootstrap_expect', 'server'],
} as const

/** Returns an error for each kind of unprotected port to which the operator has not agreed. */
export function insecurePortErrors(
  settings: PortSettings,
  hasKey: boolean,
  originOf: (key: string) => Origin | undefined,
): readonly Diagnostic[] {
  const ports = unprotectedPorts(settings, hasKey).filter(port => !port.hasConsent)
  return [...new Set(ports.map(({ kind }) => kind))].map(kind => {
    const addresses = ports.filter(port => port.kind === kind).map(({ address }) => address)
    const key = openingKeys[kind].find(one => originOf(one) !== undefined)
    const at = key === undefined ? undefined : originOf(key)
    return {
      severity: 'error',
      code: insecurePortCode,
      ...(key !== undefined && at !== undefined && { key, at }),
      message: `anyone who reaches ${addresses.join(' or ')} (${kind === 'cluster' ? 'cluster ports' : kind}) could read and change data without a credential`,
      hint: [
        protectionHint(kind, settings, hasKey),
        ...(canInit(settings, hasKey) ? [initHint] : []),
        'To accept the risk, pass -insecure, set insecure: true, or set MUSTER_INSECURE=1.',
      ].join(' '),
    }
  })
}

function protectionHint(kind: UnprotectedPort['kind'], settings: PortSettings, hasKey: boolean): string {
  const acls = 'Set acl: { enabled: true, default_policy: "deny" }'
  if (kind === 'HTTP') return `${acls}, and create the tokens that docs/acls.md describes.`
  if (kind === 'HTTPS') return `${acls}, or require client certificates with verify_incoming_https: true.`
  if (settings.autoEncrypt.allowTls) return `${acls}, so that auto_encrypt.allow_tls requires a token.`
  if (hasKey) return 'Raft is not encrypted: remove encrypt_verify_outgoing: false.'
  const key =
    'Set encrypt: "KEY" on all agents, with one key from "muster keygen"; '
    + 'a running cluster needs the three rounds in docs/encryption.md.'
  if (!settings.server) return `${key} To enroll with a join token instead, set join_token_file: "FILE".`
  return isSingleServer(settings) ? `${key} If no other agent joins this one, set bind_addr: "127.0.0.1".` : key
}

const initHint = 'Or start the agent on loopback first, without this setting, and let "muster init" secure it.'

const canInit = (settings: PortSettings, hasKey: boolean): boolean =>
  settings.engine === 'lmdb' && !settings.acl.enabled && !hasKey

/** Describes what the operator's consent allows. Undefined if the agent runs without any. */
export function consentNotice({ insecure, insecurePorts }: Settings): string | undefined {
  if (insecurePorts.length > 0)
    return `anyone who reaches ${insecurePorts.join(' or ')} can read and change data without a credential`
  return insecure ? 'consent is given, although no port needs it' : undefined
}
