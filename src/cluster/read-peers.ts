import { untilAborted, type AbortSignalLike } from '../lib/async/light-signal.js'
import { fieldsOf } from '../lib/data/plain-data.js'
import { withEncoder } from '../lib/json/decoders.js'
import { openToServers } from './rpc-requirements.js'
import { noFields, RpcMethod, type RpcClient, type RpcServer, type RpcSink } from './rpc/index.js'
import type { ReadPeers, ReadSource } from '../store/index.js'

/*
 * The RPC transport for the store's read lease. One server holds that lease and knows the latest revision, so the
 * others can serve a consistent read by fetching the revision from it instead of making a quorum read.
 */

/** `current` returns a server's revision, or 0 unless it holds the lease. `watch` streams its revisions. */
const readMethods = {
  current: new RpcMethod(
    'reads/current',
    noFields,
    withEncoder(revisionOf, revision => ({ revision })),
  ),
  watch: 'reads/follow',
}

/** Timeout in ms for the lease holder. A quorum read is faster than waiting for a stuck holder. */
const currentTimeoutMs = 250

/**
 * Creates the read lease's transport to the other servers, over the cluster port. Registers the RPC methods
 * immediately; they report no revision until the store passes its revision source to `serve`.
 * @param address this server's advertised `ip:port`, or '' while it has none
 */
export function readLeaseTransport(
  { server, client }: { readonly server: RpcServer; readonly client: RpcClient },
  address: () => string,
): ReadPeers {
  let source: ReadSource | undefined
  readMethods.current.handle(server, openToServers, () => source?.readRevision() ?? 0)
  server.handleStream(readMethods.watch, openToServers, async (_body, { aborted }, sink) => {
    if (source !== undefined) await streamRevisions(source, sink, aborted)
  })
  return {
    address,
    serve: one => {
      source = one
    },
    readRevision: async peer => {
      const revision = await readMethods.current.call(client, peer, {}, { timeout: currentTimeoutMs })
      return revision === 0 ? undefined : revision
    },
    watch: (peer, on, signal) =>
      client.stream(
        peer,
        readMethods.watch,
        {},
        line => {
          on(revisionOf(line))
        },
        signal,
      ),
  }
}

/** Streams each new revision. A slow reader gets only the latest. */
async function streamRevisions(source: ReadSource, sink: RpcSink, aborted: AbortSignalLike): Promise<void> {
  let isFull = false
  let unsentRevision = 0
  const send = (revision: number): void => {
    unsentRevision = 0
    if (sink.send({ revision })) return
    isFull = true
    void sink.drained().then(() => {
      isFull = false
      if (unsentRevision > 0 && !aborted.aborted) send(unsentRevision)
    })
  }
  const subscription = source.watch(revision => {
    if (isFull) unsentRevision = revision
    else send(revision)
  })
  await untilAborted(aborted)
  subscription.close()
}

/** Returns 0 if the message has no valid revision. */
function revisionOf(value: unknown): number {
  const { revision } = fieldsOf(value)
  return typeof revision === 'number' && Number.isSafeInteger(revision) && revision > 0 ? revision : 0
}
