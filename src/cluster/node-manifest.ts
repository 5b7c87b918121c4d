import { randomUUID } from 'node:crypto'
import type { CatalogReads } from '../catalog/index.js'
import { text } from '../lib/json/lenient.js'
import { fieldsOf, objectsOf } from '../lib/data/plain-data.js'
import { object, orElse } from '../lib/json/decoders.js'
import { errorCode, MusterError } from '../lib/errors.js'
import { dnsKeys, manifestTooLarge, maxManifestEntries, type DnsSettings, type Manifest } from '../model/manifest.js'
import { lanAddress } from './addresses.js'
import { agentAt } from './agent-at.js'
import { openToServers } from './rpc-requirements.js'
import { isUnreachable, RpcMethod, type RpcClient, type RpcServer } from './rpc/index.js'
import { seal, unseal } from './sealing.js'
import type { Machine } from './types.js'

/*
 * A server authorizes a request for a manifest, and then queries the agent without the caller's token. The query and
 * the response are sealed with the agent's probe key. So only a server can start a scan or read its result, and another
 * agent at the same address cannot respond.
 */

const method = new RpcMethod(
  'node/manifest',
  object({ query: text }),
  orElse(object({ manifest: text }), { manifest: '' }),
)
const queryContext = ['manifest query'] as const

/** Enough for two scans at the limits, since a query may wait for the scan that is running. */
const timeoutMs = 20_000
/** A handshake comes first, so that the caller does not wait that long for a machine that is silent. */
const handshakeMs = 3000

export function registerManifestHandler(
  server: Pick<RpcServer, 'handle'>,
  probeKey: string,
  readManifest: Machine['readManifest'],
): void {
  method.handle(server, { ...openToServers, bodyLimit: 1024 }, async ({ query }) => {
    const { nonce } = fieldsOf(unseal(probeKey, queryContext, query))
    if (typeof nonce !== 'string')
      throw new MusterError('CLUSTER_SERVERS_ONLY', `only servers of this cluster may call ${method.name}`, {
        status: 403,
      })
    return { manifest: seal(probeKey, ['manifest', nonce], await readManifest()) }
  })
}

/** @throws MusterError MANIFEST_NO_AGENT (404), MANIFEST_TOO_LARGE (500), MANIFEST_UNSUPPORTED, MANIFEST_UNAVAILABLE */
export async function queryManifest(
  { members }: Pick<CatalogReads, 'members'>,
  rpc: Pick<RpcClient, 'call'>,
  node: string,
): Promise<Manifest> {
  const named = members.named(node)
  if (named.length === 0)
    throw new MusterError('MANIFEST_NO_AGENT', `no agent of the cluster has the name "${node}"`, { status: 404 })
  const { info, probeKey } = named.find(({ state }) => state === 'alive') ?? {}
  if (info === undefined || probeKey === undefined) throw unavailable(node, 'is not running')
  await agentAt(rpc, lanAddress(info), handshakeMs).catch((error: unknown) => {
    if (isUnreachable(error)) throw callError(node, error)
  })
  const nonce = randomUUID()
  const query = seal(probeKey, queryContext, { nonce })
  const response = await method
    .call(rpc, lanAddress(info), { query }, { timeout: timeoutMs, mayRetry: true })
    .catch((error: unknown) => {
      throw callError(node, error)
    })
  const manifest = unseal(probeKey, ['manifest', nonce], response.manifest)
  if (manifest === undefined) throw unavailable(node, 'could not prove its identity')
  return decodeManifest(manifest)
}

/** The agent may be hostile, so it does not get to choose the status or the text of the error. */
function callError(node: string, error: unknown): MusterError {
  if (errorCode(error) === 'MANIFEST_TOO_LARGE') return manifestTooLarge()
  if (errorCode(error) === 'CLUSTER_UNKNOWN_METHOD')
    return new MusterError(
      'MANIFEST_UNSUPPORTED',
      `the agent of node "${node}" is starting, or is of an older release`,
      { status: 501 },
    )
  return unavailable(node, isUnreachable(error) ? 'cannot be reached' : 'has not returned its manifest', error)
}

const unavailable = (node: string, reason: string, cause?: unknown): MusterError =>
  new MusterError('MANIFEST_UNAVAILABLE', `the agent of node "${node}" ${reason}`, { status: 503, cause })

function decodeManifest(value: unknown): Manifest {
  const { Directory, Host, LoadsCommon, Revision, Files, DNS } = fieldsOf(value)
  const { Running, AfterRestart } = fieldsOf(DNS)
  const files = objectsOf(Files)
  // `common` and `hosts/NODE` are no entries, but are listed if they are unreadable.
  if (files.length > maxManifestEntries + 2) throw manifestTooLarge()
  return {
    Directory: text(Directory),
    Host: text(Host),
    LoadsCommon: LoadsCommon === true,
    Revision: typeof Revision === 'string' ? Revision : null,
    Files: files.map(file => ({ Path: text(file.Path), Executable: file.Executable === true, Hash: text(file.Hash) })),
    DNS: { Running: decodeSettings(Running), AfterRestart: decodeSettings(AfterRestart) },
  }
}

const decodeSettings = (value: unknown): DnsSettings =>
  Object.fromEntries(dnsKeys.map(key => [key, [fieldsOf(value)[key] ?? []].flat().map(text)]))
