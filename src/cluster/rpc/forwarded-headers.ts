import { localCredentialHeader } from '../../model/acl/local-credential.js'
import { tokenHeader } from '../../model/acl/token-header.js'
import { headers, protocolRange } from './protocol.js'
import { peerAddress } from '../../lib/net/listen.js'
import type { ServedRequest } from '../../lib/http/messages.js'

/*
 * Builds the headers of an HTTP API request that one agent forwards to another.
 */

/** Hop-by-hop headers, which are never forwarded. */
const hopByHopHeaders = new Set([
  'connection',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'expect',
  'host',
  localCredentialHeader,
])
const protocolHeaders = new Set<string>([
  headers.protocol,
  headers.hops,
  headers.error,
  headers.proof,
  headers.busy,
  headers.deferrable,
  headers.cluster,
  headers.wanCluster,
])

/** Headers that identify the caller. They are forwarded even if the Connection header lists them. */
const credentialHeaders = new Set([tokenHeader, 'authorization'])

/** Returns the additional hop-by-hop names that the Connection header lists. */
function connectionOptions(raw: readonly string[]): Set<string> {
  const names = new Set<string>()
  for (let i = 0; i < raw.length; i += 2) {
    if (raw[i]?.toLowerCase() === 'connection')
      for (const part of (raw[i + 1] ?? '').split(',')) {
        const name = part.trim().toLowerCase()
        if (!credentialHeaders.has(name)) names.add(name)
      }
  }
  return names
}

/**
 * Removes hop-by-hop and muster protocol headers from a flat list of names and values.
 * @param replaced a flat list of headers that will be added; headers with these names are removed too, since the
 * receiver would merge them
 */
export function endToEndHeaders(raw: readonly string[], replaced: readonly string[] = []): string[] {
  const dropped = connectionOptions(raw)
  for (let i = 0; i < replaced.length; i += 2) dropped.add((replaced[i] ?? '').toLowerCase())
  const forwarded: string[] = []
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i] ?? ''
    const lower = name.toLowerCase()
    if (!hopByHopHeaders.has(lower) && !protocolHeaders.has(lower) && !dropped.has(lower))
      forwarded.push(name, raw[i + 1] ?? '')
  }
  return forwarded
}

const forwardedFor = 'x-forwarded-for'

/** Number of agents that the request passed through before this one. */
const hopsOf = (request: ServedRequest): number => Number(request.headers[headers.hops] ?? 0) || 0

/**
 * Returns the headers to forward. Adds the client's address to X-Forwarded-For and increments the hop count.
 * @param added a flat list of headers that this agent adds, replacing the client's
 */
export function forwardedHeaders(request: ServedRequest, added: readonly string[]): string[] {
  const forwarded = endToEndHeaders(request.rawHeaders, added)
  const chain = forwardedForChain(request)
  const plain: string[] = []
  for (let i = 0; i < forwarded.length; i += 2)
    if (forwarded[i]?.toLowerCase() !== forwardedFor) plain.push(forwarded[i] ?? '', forwarded[i + 1] ?? '')
  if (chain !== '') plain.push('X-Forwarded-For', chain)
  plain.push(headers.protocol, protocolRange, headers.hops, String(hopsOf(request) + 1), ...added)
  return plain
}

/** Returns the X-Forwarded-For value, client first; '' if no address is known. */
function forwardedForChain(request: ServedRequest): string {
  const before = request.headers[forwardedFor]
  const client = peerAddress(request.socket)
  return [
    ...(before === undefined ? [] : [Array.isArray(before) ? before.join(', ') : before]),
    ...(client === undefined || hopsOf(request) > 0 ? [] : [client]),
  ].join(', ')
}
