import { existsSync } from 'node:fs'
import os from 'node:os'
import type { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import {
  aclObjectsOf,
  completeBuiltinPolicies,
  describeRevived,
  initializeAcls,
  revertedPermissions,
  revivedTokens,
} from '../../acl/store/index.js'
import { isSecondary } from '../../config/index.js'
import { deferred } from '../../lib/async/deferred.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { shellWord } from '../../lib/text/shell-word.js'
import {
  clusterIdOf,
  restoreBusyError,
  withAclEntries,
  type PendingRestore,
  type RestoreOptions,
  type SavedEntry,
  type Token,
  type Undo,
} from '../../catalog/index.js'
import { consulEntries, exposedNames, formatSkipped, SkippedRecordList, restoreNotes } from '../../migration/index.js'
import {
  catalogArchive,
  pruneReplacedStates,
  readArchive,
  saveReplacedState,
  spaceForRestore,
  type ConsulRecord,
} from '../../backup/index.js'
import { freshness } from '../parameters.js'
import { aborted } from '../request/aborted.js'
import { empty, gzipType, type ApiResponse } from '../response/api-response.js'
import { defaultUnreadLimits } from '../response/unread-responses.js'
import type { RouteDeps } from '../deps.js'
import { applyConsistency } from '../reads/consistency.js'
import type { ApiRequest, Route } from '../route.js'
import { warningHeader } from '../middleware/registration-warnings.js'

/** A restore holds the snapshot in memory, in addition to the catalog that it fills. A save needs as much. */
const maxMemoryPercent = 50
const maxSnapshotBytes = (): number =>
  Math.floor((Math.min(os.totalmem(), process.constrainedMemory() || Infinity) * maxMemoryPercent) / 100)
/** The reverted ACL objects that a note names. */
const maxNames = 20

/** `/v1/snapshot`: saves the catalog to an archive and restores it. */
export const snapshotRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/snapshot',
    accepts: 'forwarded',
    GET: {
      summary: 'Save the state of the servers',
      parameters: freshness,
      requires: { resource: 'acl', access: 'write' },
      filtersBy: 'nothing',
      handler: new Saves(deps).save,
    },
    PUT: {
      summary: 'Restore the state from a snapshot',
      parameters: {
        'acl': 'Also restore the ACL objects and join tokens of a snapshot that this cluster has saved.',
        'no-copy': 'Do not save the state that the restore replaces.',
        'allow-unprotected':
          'Restore a Consul snapshot with ACLs even if this cluster serves its data without a token.',
      },
      body: 'The archive.',
      requires: { resource: 'acl', access: 'write' },
      filtersBy: 'nothing',
      handler: new Restores(deps).restore,
    },
    uploads: true,
    // The archive starts with the size of its state, and is rejected there.
    bodyLimit: () => Infinity,
  },
]

/** Sends one archive at a time, since each holds a copy of the state in memory. */
class Saves {
  readonly #deps: RouteDeps
  #last: Promise<unknown> = Promise.resolve()

  constructor(deps: RouteDeps) {
    this.#deps = deps
  }

  readonly save = (request: ApiRequest): Promise<ApiResponse> => {
    const signal = request.abortSignal()
    const sent = deferred()
    const response = this.#last.then(async () => {
      if (signal.aborted) throw aborted('the client disconnected while its request was queued')
      // The token may have lost its permission while the request was queued.
      await request.reauthorize()
      return save(this.#deps, request, sent.resolve)
    })
    signal.addEventListener('abort', sent.resolve)
    this.#last = response.then(() => (signal.aborted ? undefined : sent.promise)).catch(() => undefined)
    return response
  }
}

async function save(deps: RouteDeps, request: ApiRequest, onSent: () => void): Promise<ApiResponse> {
  const { catalog, membership, lastContact } = deps
  const { stale } = await applyConsistency(deps, request)
  const saved = await catalog.save({ stale, isBackup: true })
  const archive = catalogArchive(saved, await originOf(deps))
  const headers = [
    'X-Consul-Index',
    String(saved.revision),
    'X-Consul-Knownleader',
    String(membership.leader() !== ''),
    'X-Consul-Lastcontact',
    String(stale ? lastContact() : 0),
  ]
  const start = (sink: Writable): void => {
    // A client that stops reading would block the other saves.
    const stalled = setTimeout(() => sink.destroy(), defaultUnreadLimits.timeoutMs).unref()
    sink.on('drain', () => stalled.refresh())
    // A failure destroys the response, so the client sees that it is incomplete.
    void pipeline(archive, sink)
      .catch(() => undefined)
      .finally(() => {
        clearTimeout(stalled)
        onSent()
      })
  }
  return { kind: 'stream', type: gzipType, headers, start }
}

async function originOf({ membership, settings, clock }: RouteDeps) {
  const { raft } = await membership.stats()
  return { datacenter: settings().datacenter, term: Number(raft?.term ?? 1), now: clock.now() }
}

/** What is known once a restore starts to change the state. */
interface Started extends Pick<PendingRestore, 'replacesAcls' | 'interrupted'> {
  readonly undo: Undo | undefined
}

/** Accepts one upload at a time, since each is held in memory. The catalog excludes the restores of other servers. */
class Restores {
  readonly #deps: RouteDeps
  #isRunning = false

  constructor(deps: RouteDeps) {
    this.#deps = deps
  }

  readonly restore = async (request: ApiRequest): Promise<ApiResponse> => {
    if (this.#isRunning) throw restoreBusyError()
    this.#isRunning = true
    try {
      return empty(200, warningHeader(notesForHeader(await this.#restore(request))))
    } finally {
      this.#isRunning = false
    }
  }

  /** Returns notes for the operator. */
  async #restore(request: ApiRequest): Promise<readonly string[]> {
    const { agent, catalog, clock, log, settings } = this.#deps
    const { query } = request
    const allowUnprotected = query.flag('allow-unprotected', 'Invalid value for allow-unprotected: use true or false')
    const replacesAcls = query.flag('acl', 'Invalid value for acl: use true or false')
    const savesCopy = !query.flag('no-copy', 'Invalid value for no-copy: use true or false')
    const saved = await readArchive(request.upload(), { limit: maxSnapshotBytes() })
    // The upload may have taken minutes.
    const { token } = await request.reauthorize()
    const { entries, notes } =
      saved.writer === 'muster'
        ? { entries: saved.records, notes: [] }
        : await this.#entriesOf(saved.records, allowUnprotected)
    const { datacenter, acl } = settings()
    const scope = { datacenter, isSecondary: isSecondary(settings()), caller: token?.accessor }
    const tokens = [...catalog.tokens.all()]
    const aclObjects = aclObjectsOf(catalog)
    const { started, catalogNotes } = await this.#replace(request, entries, savesCopy, {
      id: saved.meta.ID.slice(0, 100),
      savedAt: { revision: saved.meta.Index, time: Number(saved.meta.ID.split('-')[2]) },
      acls: acl.enabled ? scope : undefined,
      isFromConsul: saved.writer !== 'muster',
      replacesAcls,
      afterChanges: async () => {
        const completeAcls = acl.enabled ? initializeAcls({ now: clock.now() }) : completeBuiltinPolicies
        if (!scope.isSecondary) await catalog.execute(completeAcls, request.cause)
      },
    })
    const lost = tokens.filter(({ secret }) => catalog.tokens.withSecret(secret) === undefined)
    agent.serversChanged()
    log.warn('the catalog was restored from a snapshot', {
      snapshot: saved.meta.ID,
      writer: saved.writer,
      entries: entries.length,
      revision: catalog.revision,
    })
    for (const note of notes) log.warn('warning about the restored Consul snapshot', { note })
    for (const note of catalogNotes) log.warn('warning about the restore', { note })
    const undoNotes = await this.#undoNotes(request, started)
    if (!started.replacesAcls) return [...undoNotes, ...(tokens.length > 0 ? [aclsRetainedNote] : []), ...catalogNotes]
    const isUnenforced = !acl.enabled && [...catalog.tokens.all()].length > 0
    if (isUnenforced) log.warn(unenforcedNote)
    const savedId = clusterIdOf(entries)
    const hasOtherId = savedId !== undefined && savedId !== catalog.clusterId.get()
    if (hasOtherId) log.warn(otherClusterNote)
    return [
      ...undoNotes,
      ...(isUnenforced ? [unenforcedNote] : this.#reportRevived()),
      ...(lost.length === 0 ? [] : [lostTokensNote(lost)]),
      ...this.#reportReverted(revertedPermissions(aclObjects, aclObjectsOf(catalog))),
      ...(hasOtherId ? [otherClusterNote] : []),
      ...catalogNotes,
      ...notes,
    ]
  }

  /** Saves the state and replaces it, with entries in the change log. */
  async #replace(
    { cause }: ApiRequest,
    entries: readonly SavedEntry[],
    savesCopy: boolean,
    options: RestoreOptions & { readonly id: string },
  ): Promise<{ readonly started: Started; readonly catalogNotes: readonly string[] }> {
    const { catalog, changeLog, settings } = this.#deps
    const { dataDir, nodeName } = settings()
    const { id } = options
    const started = deferred<Started>()
    const beforeChanges = async (pending: PendingRestore): Promise<Undo | undefined> => {
      const { replacesAcls, interrupted } = pending
      const undo = dataDir === '' ? undefined : await this.#saveState(pending, savesCopy)
      if (dataDir !== '') await pruneReplacedStates(dataDir, id, interrupted?.file)
      // A restore that is killed records no end.
      changeLog?.record({ Kind: 'snapshot', Action: 'started', ID: id }, cause())
      started.resolve({ replacesAcls, interrupted, undo })
      return undo
    }
    try {
      const catalogNotes = await catalog.restore(entries, { ...options, server: nodeName, beforeChanges })
      changeLog?.record({ Kind: 'snapshot', Action: 'restored', ID: id }, cause())
      if (dataDir !== '') await pruneReplacedStates(dataDir, id)
      return { started: await started.promise, catalogNotes }
    } catch (error) {
      if (errorCode(error) === 'RESTORE_INCOMPLETE')
        changeLog?.record({ Kind: 'snapshot', Action: 'failed', ID: id, Detail: 'it is restored in part' }, cause())
      throw error
    }
  }

  async #saveState(pending: PendingRestore, savesCopy: boolean): Promise<Undo | undefined> {
    const { settings, localAddress, log, closing: signal } = this.#deps
    const space = await spaceForRestore(settings(), pending.writtenBytes)
    if (!savesCopy) return undefined
    const file = await saveReplacedState(settings().dataDir, pending, {
      origin: await originOf(this.#deps),
      space,
      signal,
    })
    log.info('saved the state that a restore replaces', { file })
    // The machine may run several agents.
    const address = localAddress()
    const flags = [
      ...(pending.replacesAcls ? ['-acl'] : []),
      ...(address === undefined ? [] : [`-http-addr=${address}`]),
    ]
    return { file, command: ['muster', 'snapshot', 'restore', ...flags, file].map(shellWord).join(' ') }
  }

  async #undoNotes({ reauthorize }: ApiRequest, { undo, interrupted }: Started): Promise<readonly string[]> {
    const { nodeName } = this.#deps.settings()
    const notes: string[] = []
    if (undo !== undefined)
      notes.push(
        interrupted === undefined
          ? `to go back to the previous state, run "${undo.command}" on ${nodeName}`
          : `the previous state was a mix, left by an interrupted restore; its copy is ${undo.file} on ${nodeName}`,
      )
    if (interrupted?.command !== undefined && (interrupted.server !== nodeName || existsSync(interrupted.file ?? '')))
      notes.push(
        `to go back to the state before the interrupted restore, run "${interrupted.command}" on ${interrupted.server}`,
      )
    try {
      await reauthorize()
    } catch {
      notes.push(lostCallerNote)
    }
    return notes
  }

  #reportReverted(names: readonly string[]): readonly string[] {
    const { log, settings } = this.#deps
    for (const object of names) log.warn('a restore has undone a change of permissions', { object })
    if (names.length === 0) return []
    const rest =
      names.length > maxNames ? `, and ${names.length - maxNames} more in the log of ${settings().nodeName}` : ''
    return [
      `the restore has undone changes to ${names.slice(0, maxNames).join(', ')}${rest}; repeat the changes that took permissions away`,
    ]
  }

  #reportRevived(): readonly string[] {
    const { catalog, joinTokens, clock, log } = this.#deps
    return revivedTokens(catalog, joinTokens?.ca(), clock.now()).map(revived => {
      for (const id of revived.ids)
        log.warn('a restore has made a deleted token valid again', { kind: revived.noun, id })
      return `${describeRevived(revived)}; ${revived.remedy}`
    })
  }

  /** A snapshot from a Consul without ACLs has no ACL data, so this datacenter's is retained. */
  async #entriesOf(records: readonly ConsulRecord[], allowUnprotected: boolean) {
    const { catalog, clock, settings } = this.#deps
    const { datacenter, acl } = settings()
    const read = await consulEntries(records, {
      clock,
      datacenter,
      ...(acl.enabled && { defaultPolicy: acl.defaultPolicy }),
    })
    if (read.exposed.length > 0 && !allowUnprotected)
      throw new MusterError(
        'SNAPSHOT_UNPROTECTED',
        `the snapshot is from a Consul with ACLs, but this cluster would serve ${exposedNames(read.exposed)} without a token; nothing was restored`,
        {
          status: 409,
          hint: 'enable ACLs with default_policy "deny" first, or pass -allow-unprotected (?allow-unprotected in the API)',
        },
      )
    const entries = read.hasAcls ? read.entries : withAclEntries(read.entries, (await catalog.save()).entries)
    return { entries, notes: restoreNotes(read) }
  }
}

const aclsRetainedNote =
  'the ACL objects and join tokens stay as they are now, because this cluster has saved the snapshot; to restore them too, pass -acl (?acl in the API)'

const lostCallerNote =
  'your token can no longer restore a snapshot; use the management token in the servers\' files, or one from the restored snapshot, which "muster snapshot decode FILE" shows'

const unenforcedNote = 'the snapshot has ACL tokens, but ACLs are disabled here: anyone can read and change its data'

const otherClusterNote =
  'the snapshot is from another cluster, and this cluster retains its own ID because it has other members. Agents of the other cluster join this cluster only through retry_join or "muster join"'

/** An agent may use a token that nothing identifies as an agent token. */
function lostTokensNote(lost: readonly Token[]): string {
  const list = new SkippedRecordList()
  for (const { description, accessor } of lost) list.add('token', 'deleted by the restore', description || accessor)
  return `${list.all.map(formatSkipped).join('')}. An agent that uses such a token cannot sync or serve DNS until you renew its tokens: run "muster acl agent-tokens -http-addr=ADDRESS:8500" for that agent. If a secondary datacenter replicates ACLs with one, first give its servers a new replication token`
}

/** Maximum total length of the notes in a header, since clients reject oversized headers. */
const maxNotes = 6000

/** Returns as many notes as fit in a header. The log has all of them. */
function notesForHeader(notes: readonly string[]): readonly string[] {
  let left = maxNotes
  const fitting = notes.filter(note => (left -= note.length) >= 0)
  const rest = notes.length - fitting.length
  return rest === 0 ? fitting : [...fitting, `and ${rest} more; see the server log`]
}
