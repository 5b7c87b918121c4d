import path from 'node:path'
import type { Catalog } from '../../catalog/index.js'
import { ChangeFiles, ChangeLog, ChangeReader, ChangeRecorder, MemoryStorage } from '../../changes/index.js'
import { lanAddress } from '../../cluster/index.js'
import { sameName } from '../../lib/text/same-name.js'
import type { RoleDeps, ServerChangeLog } from './role.js'
import { changeLogStart } from './change-log-start.js'
import { openCopier } from './change-log-copies.js'
import { isSingleServer } from '../../config/index.js'

/** Opens this server's change log, which records what the catalog commits from now on. */
export function openChangeLog(deps: RoleDeps, catalog: Catalog): ServerChangeLog {
  const { settings, nodeId, rpc, secrets, clock, metrics, problems, closers } = deps
  const { nodeName: server, dataDir } = settings
  const log = deps.log.child('changes')
  const files = settings.dev ? undefined : new ChangeFiles(path.join(dataDir, 'changes'), clock)
  const storage = files ?? new MemoryStorage(clock.now())
  const changeLog = new ChangeLog({ storage, settings: settings.changeLog, server, clock, log, metrics })
  const recorder = new ChangeRecorder({ changeLog, catalog, server, secrets, clock, log })
  const isCopied = files !== undefined && settings.changeLog.enabled && !isSingleServer(settings)
  const copier = isCopied ? openCopier(deps, catalog, files, changeLog) : undefined
  if (settings.changeLog.enabled) catalog.observeCommits(recorder.observe)
  problems.add(changeLog.problems)
  closers.own('change log', changeLog)
  // With Raft, a previous server with the same name does not count, because its removal is already recorded as a gap.
  const wasServer = catalog.whenLoaded.then(
    () =>
      catalog.members
        .servers()
        .some(({ info }) => info.id === nodeId || (settings.engine !== 'etcd' && sameName(info.name, server))),
    () => false,
  )
  return {
    record: (change, cause) => {
      const { Kind, Action, ID = '' } = change
      const isRemoval = Kind === 'raft' && Action === 'removed'
      // Raft forgets the name of a server as soon as its successor has that name.
      const Node = change.Node ?? (isRemoval ? catalog.members.get(ID)?.info.name : undefined)
      recorder.record({ ...change, Node }, cause)
      if (isRemoval && Node !== undefined) changeLog.serverRemoved(Node, copier?.serverRemoved(ID) ?? 0)
      if (Kind === 'raft' && Action === 'recovered') changeLog.majorityLost()
    },
    read: new ChangeReader({ storage, changeLog, copier, server, nodeId, clock }).read,
    otherServers: () =>
      catalog.members
        .servers()
        // With an external etcd, no gap records that a server has left.
        .filter(({ info, state }) => info.id !== nodeId && (state !== 'left' || settings.engine === 'external'))
        .map(({ info, state }) => ({
          name: info.name,
          isDown: state === 'failed' || state === 'left',
          request: (request, signal) => rpc.client.request(lanAddress(info), request, signal),
        })),
    start: () => {
      const setStart = (): void => {
        if (files !== undefined) files.firstId = changeLogStart({ settings, clock, log })
      }
      setStart()
      changeLog.start(wasServer)
      catalog.whenLoaded.then(setStart).then(
        () => copier?.run(),
        () => undefined,
      )
    },
    update: next => {
      changeLog.update(next.changeLog)
    },
  }
}
