import type { CheckData, DeniedSyncEntry, SyncRequest } from '../../catalog/index.js'
import { union } from './compare.js'
import { entryName, entryNames } from './denial-log.js'
import { writeChanges, type WriteContext } from './write.js'

interface OrderedWriteContext extends WriteContext {
  /** Returns the request that writes these local services with all their checks. */
  readonly wholeServices: (ids: readonly string[]) => SyncRequest
}

export interface WriteOutcome {
  readonly denied: readonly DeniedSyncEntry[]
  /** The checks that stay in the catalog, because a change of their service was denied. */
  readonly retained: readonly string[]
}

/** A request with more entries may be split into several transactions. */
const maxAtomicEntries = 100

/**
 * Writes changes so that the catalog has each service with its previous checks or with its new ones, whichever write
 * is denied or fails. The order is the agent's job, because a request has only one token.
 * @param withNode whether the node's own entry has to be written
 */
export async function writeInOrder(
  context: OrderedWriteContext,
  changes: SyncRequest,
  withNode: boolean,
): Promise<WriteOutcome> {
  const moves = changes.put.checks.flatMap(check => {
    const from = context.published.movesFrom(check)
    return from === undefined ? [] : { id: check.id, from, to: check.serviceId }
  })
  if (context.target.allowsAll === true && (moves.length === 0 || entryNames(changes).length <= maxAtomicEntries))
    return { denied: await writeChanges(context, changes, withNode), retained: [] }
  return new OrderedWrite(context, changes, moves).run(withNode)
}

/** A check that changes its service. The service ID '' stands for the node. */
interface Move {
  readonly id: string
  readonly from: string
  readonly to: string
}

/**
 * Returns the services that would lack a check between the removal of a moving check and its new registration: those
 * that lose one while they or the node gain one, and those that gain one while the node loses one.
 */
function exposedBy(moves: readonly Move[]): readonly string[] {
  const gaining = new Set(moves.map(({ to }) => to))
  const nodeLoses = moves.some(({ from }) => from === '')
  return moves.flatMap(({ from, to }) => [
    ...(nodeLoses ? [to] : []),
    ...(gaining.has('') || gaining.has(from) ? [from] : []),
  ])
}

class OrderedWrite {
  readonly #context: OrderedWriteContext
  readonly #changes: SyncRequest
  readonly #moves: readonly Move[]
  /** The services that leave the catalog while checks move. */
  readonly #withdrawn: readonly string[]
  /** By entry name. */
  readonly #denied = new Map<string, DeniedSyncEntry>()

  constructor(context: OrderedWriteContext, changes: SyncRequest, moves: readonly Move[]) {
    const exposed = context.wholeServices(exposedBy(moves))
    this.#context = context
    this.#changes = union(changes, exposed)
    this.#moves = moves
    this.#withdrawn = exposed.put.services.map(({ id }) => id)
  }

  async run(withNode: boolean): Promise<WriteOutcome> {
    const { put, remove } = this.#changes
    const { published } = this.#context
    const affected = new Set([...this.#withdrawn, ...this.#moves.map(({ to }) => to)])
    // Nothing may become healthy before a check arrives that applies to it. A node check applies to all services.
    const isWaiting = (serviceId: string): boolean => affected.has(serviceId) || affected.has('')
    const select = (waits: boolean): SyncRequest['put'] => ({
      services: put.services.filter(({ id }) => isWaiting(id) === waits),
      checks: put.checks.filter(({ serviceId }) => isWaiting(serviceId) === waits),
    })
    const unknown = remove.checks.filter(id => published.get(id) === undefined)
    await this.#send(select(false), { services: [...remove.services, ...this.#withdrawn], checks: unknown }, withNode)
    if (this.#moves.length > 0) await this.#move(select(true))
    const retained = await this.#removeChecks(remove.checks)
    return { denied: [...this.#denied.values()], retained }
  }

  /** Removes the moving checks before it writes them again, since no token may have permission for both services. */
  async #move({ services, checks }: SyncRequest['put']): Promise<void> {
    const { published } = this.#context
    await this.#removeChecks(this.#moves.flatMap(({ id, from }) => (from === '' ? [] : id)))
    const fromNode = this.#moves.flatMap(({ id, from }) => (from === '' ? id : []))
    if (fromNode.length > 0) {
      // The node cannot be withdrawn, so it gets its new critical checks before it loses any.
      const ofNode = checks.filter(one => one.serviceId === '' && one.status === 'critical')
      await this.#send({ services: [], checks: ofNode.filter(one => published.movesFrom(one) === undefined) }, nothing)
      await this.#removeChecks(fromNode)
    }
    const written = new Set(services.map(({ id }) => id))
    const blocked = checks.filter(check => published.movesFrom(check) !== undefined)
    // A service with a blocked check cannot be written, and neither can its new checks.
    const unwritable = new Set(blocked.map(({ serviceId }) => serviceId).filter(id => written.has(id)))
    const omitted = checks.filter(one => unwritable.has(one.serviceId) && published.get(one.id)?.status === undefined)
    // Without its critical check, the catalog would go on serving a service.
    const failing = new Set(
      [...blocked, ...omitted].flatMap(one => (one.status === 'critical' && one.serviceId !== '' ? one.serviceId : [])),
    )
    await this.#send({ services: [], checks: [] }, { services: [...failing], checks: [] })
    for (const { id, serviceId } of blocked) {
      const reason = `check ${JSON.stringify(id)} still has its previous owner in the catalog, whose change is denied`
      this.#deny({ kind: 'check', id, reason })
      if (written.has(serviceId) || failing.has(serviceId)) this.#deny({ kind: 'service', id: serviceId, reason })
    }
    const mayWrite = ({ id, serviceId, status }: CheckData): boolean =>
      !this.#isDenied('check', id)
      && (!this.#isDenied('service', serviceId) || (status === 'critical' && published.get(id)?.status !== undefined))
    for (const check of checks) {
      const cause = this.#denied.get(`service ${check.serviceId}`)
      if (cause !== undefined && !mayWrite(check)) this.#deny({ ...cause, kind: 'check', id: check.id })
    }
    const permitted = services.filter(({ id }) => !this.#isDenied('service', id))
    await this.#send({ services: permitted, checks: checks.filter(mayWrite) }, nothing)
  }

  /** Removes the checks of the services whose other changes were all accepted. Returns the IDs of the other checks. */
  async #removeChecks(ids: readonly string[]): Promise<readonly string[]> {
    const incomplete = new Set(
      this.#changes.put.checks.filter(({ id }) => this.#isDenied('check', id)).map(({ serviceId }) => serviceId),
    )
    const checks: string[] = []
    const retained: string[] = []
    for (const id of ids) {
      const owner = this.#context.published.get(id)?.serviceId
      // The check was removed with its service.
      if (owner === undefined) continue
      if (owner !== '' && (incomplete.has(owner) || this.#isDenied('service', owner))) retained.push(id)
      else checks.push(id)
    }
    await this.#send({ services: [], checks: [] }, { services: [], checks })
    return retained
  }

  async #send(put: SyncRequest['put'], remove: SyncRequest['remove'], withNode = false): Promise<void> {
    const request = { node: this.#changes.node, put, remove }
    for (const denial of await writeChanges(this.#context, request, withNode)) this.#deny(denial)
  }

  #deny(denial: DeniedSyncEntry): void {
    if (!this.#denied.has(entryName(denial))) this.#denied.set(entryName(denial), denial)
  }

  #isDenied(kind: 'service' | 'check', id: string): boolean {
    return this.#denied.has(entryName({ kind, id }))
  }
}

const nothing: SyncRequest['remove'] = { services: [], checks: [] }
