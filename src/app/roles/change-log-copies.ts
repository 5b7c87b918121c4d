// The cluster calls with which servers copy each other's change logs.
import type { Catalog, MemberRecord } from '../../catalog/index.js'
import { ChangeCopier, isChangeEntry, maxChunkBytes, maxUnwrittenEntries } from '../../changes/index.js'
import type { ChangeFiles, ChangeLog, InventoryResponse, LogFile, PeerServer } from '../../changes/index.js'
import { MessageReader } from '../../cluster/rpc/index.js'
import { errorCode } from '../../lib/errors.js'
import type { RoleDeps } from './role.js'
import { ServerCalls } from './server-calls.js'

const methods = { inventory: 'changes/inventory', read: 'changes/read' }
const maxListedFiles = 2000

/** Serves this server's files to the other servers, and returns the copier of theirs. */
export function openCopier(deps: RoleDeps, catalog: Catalog, files: ChangeFiles, changeLog: ChangeLog): ChangeCopier {
  const { nodeId, clock, log, problems, closers } = deps
  const calls = new ServerCalls(deps, catalog)
  const servers = (): readonly PeerServer[] =>
    catalog.members.servers().flatMap(member => (member.info.id === nodeId ? [] : peerServer(calls, member)))
  const copier = new ChangeCopier({ self: nodeId, files, changeLog, servers, clock, log: log.child('changes') })
  calls.handle(methods.inventory, () => copier.inventory())
  calls.handle(methods.read, async request => {
    const file = readFile(request.object('file'))
    const from = request.number('from')
    const bytes = await files.readBytes({ ...file, size: Math.min(file.size, from + maxChunkBytes) }, from)
    return { bytes: bytes.toString('base64') }
  })
  problems.add(copier.problems)
  closers.own('copies of change logs', copier)
  return copier
}

const peerServer = (calls: ServerCalls, { info, state }: MemberRecord): PeerServer => ({
  id: info.id,
  state,
  inventory: () =>
    calls.call(info, methods.inventory).then(readInventory, (error: unknown) => {
      // A server without a change log lacks the method.
      if (errorCode(error) !== 'CLUSTER_UNKNOWN_METHOD') throw error
      return undefined
    }),
  readBytes: async (file, from) => (await calls.call(info, methods.read, { file, from })).bytes('bytes', maxChunkBytes),
})

function readInventory(message: MessageReader): InventoryResponse {
  const retention = message.has('retention') ? message.object('retention') : undefined
  return {
    server: message.text('server'),
    files: message.list('files', maxListedFiles, file => readFile(new MessageReader(file, 'a file'))),
    retention: retention && { maxAge: retention.number('maxAge'), maxBytes: retention.number('maxBytes') },
    sources: message.list('sources', 64, String),
    unwritten: message.list('unwritten', maxUnwrittenEntries, entry => entry).filter(isChangeEntry),
  }
}

const readFile = (file: MessageReader): LogFile => ({
  copyOf: file.optionalText('copyOf'),
  id: file.number('id'),
  size: file.number('size'),
  modifiedAt: file.number('modifiedAt'),
})
