// From the agent to the catalog: what the health query may return at each revision.
import type { Instance } from '../../../../src/catalog/index.js'
import { waitingMarkerPrefix } from '../../../../src/model/catalog/health.js'
import { describe } from '../entries.js'
import type { Servers } from '../servers.js'
import { checksOf, decidingChecksOf, type RunningCheck, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

export const isServed = ({ checks }: Instance): boolean => checks.every(({ status }) => status !== 'critical')

/** The reasons not to serve an instance. */
export const failuresOf = (state: Snapshot, id: string): readonly string[] =>
  state.services.has(id)
    ? [...decidingChecksOf(state, id), ...decidingChecksOf(state, '')]
        .filter(({ status }) => status === 'critical')
        .map(describe)
    : ['its removal']

/** Whether a file has added the check to a running agent, and it is critical only because it has not run. */
const isUnproven = (check: RunningCheck, { start, isReady }: Snapshot): boolean =>
  check.source === 'file'
  && check.probe !== 'ttl'
  && check.status === 'critical'
  && !check.hasResult
  && start === undefined
  && isReady

const unitOf = (state: Snapshot, id: string): string => JSON.stringify([state.services.get(id), checksOf(state, id)])

/** Whether the agent runs this instance, and has no other reason not to serve it than checks that have not run. */
const isOnlyUnproven = (state: Snapshot, { service }: Instance): boolean =>
  describe(state.services.get(service.id)) === describe(service)
  && [...decidingChecksOf(state, service.id), ...decidingChecksOf(state, '')].every(
    check => check.status !== 'critical' || isUnproven(check, state),
  )

export class CatalogRules {
  /** The states of the agent from which a request in flight may have been made. */
  #recent: Snapshot[] = []
  /** The states since the agent last had nothing to sync. */
  #unsynced: Snapshot[] = []
  #instances: readonly Instance[] = []

  constructor(readonly servers: Servers) {}

  observed(state: Snapshot): void {
    this.#recent.push(state)
    this.#unsynced.push(state)
  }

  verify(hasBacklog: boolean): void {
    const { revisions, writes, inFlight, hasLastRequestFailed } = this.servers
    for (const { put } of writes.splice(0)) {
      for (const { id } of put.services)
        if (this.#isUntouched(id)) violated('rewritten', `service ${id} was sent again without a change`)
      for (const { id } of put.checks)
        if (this.#isAdvisory(id)) violated('advisory', `the advisory check ${id} was sent to the catalog`)
    }
    for (const instances of revisions.splice(0)) {
      for (const instance of instances) this.#verifyInstance(instance)
      for (const old of this.#instances)
        if (!instances.some(({ service }) => service.id === old.service.id)) this.#verifyRemoval(old)
      this.#instances = instances
    }
    if (inFlight > 0) return
    this.#recent = this.#recent.slice(-1)
    if (!hasBacklog && !hasLastRequestFailed) this.#unsynced = this.#unsynced.slice(-1)
  }

  #isUntouched(id: string): boolean {
    const isRequested = this.#unsynced.slice(1).some(({ request }) => request !== undefined)
    // A check that moves from the service to the node reaches the catalog only with its first result.
    const mayBeWithheld = this.#unsynced.some(state => checksOf(state, '').some(check => isUnproven(check, state)))
    return !isRequested && !mayBeWithheld && new Set(this.#unsynced.map(state => unitOf(state, id))).size === 1
  }

  /** While another check has no result, the catalog retains the previous version of an edited check. */
  #isAdvisory(id: string): boolean {
    return this.#unsynced.every(
      state =>
        state.checks.get(id)?.option === 'advisory' && ![...state.checks.values()].some(one => isUnproven(one, state)),
    )
  }

  #wasDeregistered(id: string): boolean {
    return this.#unsynced.some(({ request }) => request?.do === 'deregister-check' && request.id === id)
  }

  #verifyInstance(instance: Instance): void {
    const { service } = instance
    const has = ({ id }: { readonly id: string }): boolean => instance.checks.some(check => check.id === id)
    const old = this.#instances.find(one => describe(one.service) === describe(service))
    const lost = old?.checks.filter(check => check.serviceId !== '' && !has(check) && !this.#wasDeregistered(check.id))
    // While its new definition is denied, an instance may recover, but it must retain its checks.
    const isIntact = lost?.length === 0
    const states = this.#recent.filter(
      state => isIntact || describe(state.services.get(service.id)) === describe(service),
    )
    const failures = states.map(state => failuresOf(state, service.id))
    if (isServed(instance) && !(old && isServed(old)) && failures.every(({ length }) => length > 0))
      violated('served', `${describe(service)} is served despite ${failures.at(-1)?.join(' and ') ?? 'being outdated'}`)
    if (old && isServed(old) && !isServed(instance) && this.#unsynced.every(state => isOnlyUnproven(state, instance)))
      violated('interrupted', `${describe(service)} has left DNS, although none of its checks has failed`)
    const mayWait = old !== undefined || has({ id: waitingMarkerPrefix + service.id })
    const missing = states.map(state =>
      decidingChecksOf(state, service.id).find(
        one => one.source !== 'api' && !has(one) && !(mayWait && isUnproven(one, state)),
      ),
    )
    if (!isIntact && missing.every(check => check !== undefined))
      violated(
        'unit',
        `${describe(service)} is in the catalog without the check ${(missing.at(-1) ?? lost?.[0])?.id ?? ''}`,
      )
  }

  #verifyRemoval(old: Instance): void {
    const { id, name } = old.service
    const isAlive = (state: Snapshot): boolean =>
      state.services.get(id)?.name === name
      && failuresOf(state, id).length === 0
      && old.checks.every(check => state.checks.get(check.id)?.service === check.serviceId)
    if (isServed(old) && this.#unsynced.every(isAlive))
      violated('dropped', `the healthy ${describe(old.service)} was removed from the catalog`)
  }
}
