// The cluster calls with which servers copy each other's change logs.
import type { Catalog, MemberRecord } from '../../catalog/index.js'
import { ChangeCopier, isChangeEntry, maxChunkBytes, maxUnwrittenEntries } from '../../changes/index.js'
import type { ChangeFiles, ChangeLog, PeerServer } from '../../changes/index.js'
import { errorCode } from '../../lib/errors.js'
import type { RoleDeps } from './role.js'
import { ServerCalls } from './server-calls.js'
import { anything, number, object, optional } from '../../lib/json/decoders.js'
import { base64, items, noFields, RpcMethod, text } from '../../cluster/rpc/index.js'

const maxListedFiles = 2000

const logFile = object({ copyOf: optional(text), id: number, size: number, modifiedAt: number })
const inventory = object({
  server: text,
  files: items(logFile, maxListedFiles),
  retention: optional(object({ maxAge: number, maxBytes: number })),
  sources: items(String, 64),
  unwritten: (value: unknown) => items(anything, maxUnwrittenEntries)(value).filter(isChangeEntry),
})

const methods = {
  inventory: new RpcMethod('changes/inventory', noFields, inventory),
  read: new RpcMethod(
    'changes/read',
    object({ file: logFile, from: number }),
    object({ bytes: base64(maxChunkBytes) }),
  ),
}

/** Serves this server's files to the other servers, and returns the copier of theirs. */
export function openCopier(deps: RoleDeps, catalog: Catalog, files: ChangeFiles, changeLog: ChangeLog): ChangeCopier {
  const { nodeId, clock, log, problems, closers } = deps
  const calls = new ServerCalls(deps, catalog)
  const servers = (): readonly PeerServer[] =>
    catalog.members.servers().flatMap(member => (member.info.id === nodeId ? [] : peerServer(calls, member)))
  const copier = new ChangeCopier({ self: nodeId, files, changeLog, servers, clock, log: log.child('changes') })
  calls.handle(methods.inventory, () => copier.inventory())
  calls.handle(methods.read, async ({ file, from }) => ({
    bytes: await files.readBytes({ ...file, size: Math.min(file.size, from + maxChunkBytes) }, from),
  }))
  problems.add(copier.problems)
  closers.own('copies of change logs', copier)
  return copier
}

const peerServer = (calls: ServerCalls, { info, state }: MemberRecord): PeerServer => ({
  id: info.id,
  state,
  inventory: () =>
    calls.call(info, methods.inventory, {}).catch((error: unknown) => {
      // A server without a change log lacks the method.
      if (errorCode(error) !== 'CLUSTER_UNKNOWN_METHOD') throw error
      return undefined
    }),
  readBytes: async (file, from) => (await calls.call(info, methods.read, { file, from })).bytes,
})
