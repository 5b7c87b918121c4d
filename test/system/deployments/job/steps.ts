/** Draws the steps of a run. They depend only on the seed, and not on what the job does. */
import { seeded } from '../../../support/seeded.js'
import { Choices, Draft, NoChoice } from './draft.js'
import { firstRepository, handEdits, harmfulEdits, harmlessEdits } from './edits.js'
import {
  decidingChecks,
  everywhere,
  failingChecks,
  harmsOf,
  initialConditions,
  instancesOf,
  isDrained,
  keyOf,
  presentHosts,
  type Conditions,
  type Instance,
} from './health.js'
import { declaredNames } from './removals.js'
import {
  aliasTarget,
  changedNames,
  checkId,
  declaredData,
  hasFleetFile,
  isSameRepository,
  isWellFormed,
  loadedBy,
  permanentHosts,
  placeholderOf,
  spare,
  type Check,
  type Host,
  type Repository,
} from './repository.js'

export type Outcome = 'pass' | 'fail' | 'pass or fail'

/** What distinguishes a run from a plain `muster deploy` with the flags that its commit needs. */
export type Mishap =
  | { readonly kind: 'stale' | 'diverged' | 'second run' | 'dry run' | 'rollback' }
  /** The run may not remove a name, overwrite a file or restart an agent. */
  | { readonly kind: 'no flags' }
  | { readonly kind: 'slow copy'; readonly connection: number; readonly bytes: number }
  | { readonly kind: 'skip'; readonly host: Host }
  | { readonly kind: 'failed copy'; readonly connection: number }
  /** The signal follows the end of that connection. */
  | { readonly kind: 'interrupt'; readonly connection: number; readonly signal: NodeJS.Signals }

export interface JobStep {
  /** Unless the mishap ends the run. */
  readonly expected: Outcome
  /** Undefined for the repository in which the commits are made. */
  readonly clone: 'full' | 'shallow' | undefined
  readonly rewritesFiles: boolean
  readonly mishap: Mishap | undefined
}

export type Step = { readonly title: string } & (
  | { readonly type: 'commit'; readonly repository: Repository; readonly hasTrailers: boolean }
  | { readonly type: 'squash'; readonly count: number }
  /** The hosts get the files of the repository, and no revision. */
  | { readonly type: 'hand edit'; readonly hosts: readonly Host[]; readonly repository: Repository }
  | { readonly type: 'departure'; readonly signal: NodeJS.Signals; readonly conditions: Conditions }
  | ({ readonly type: 'job' } & JobStep)
  | { readonly type: 'event'; readonly conditions: Conditions }
  | { readonly type: 'restart'; readonly host: Host }
)

const edits = { ...harmlessEdits, ...harmfulEdits }
export type EditName = keyof typeof edits

interface Edited {
  readonly title: string
  readonly repository: Repository
}

const instancesIn = (repository: Repository, conditions?: Conditions) => instancesOf(everywhere(repository, conditions))
const without = (keys: readonly string[], ...removed: readonly string[]) => keys.filter(key => !removed.includes(key))

/** Returns the first result that is defined, or undefined if there seems to be none. */
function attempt<Result>(draw: () => Result | undefined): Result | undefined {
  for (let attempts = 0; attempts < 200; attempts++) {
    try {
      const result = draw()
      if (result !== undefined) return result
    } catch (error) {
      if (!(error instanceof NoChoice)) throw error
    }
  }
  return undefined
}

/** Builds a list of steps, and knows the outcome that each run of the job must have. */
export class Scenario {
  readonly steps: Step[] = []
  readonly choices: Choices
  /** For how a job runs, so that a change of it does not change the commits of a seed. */
  readonly #manners: Choices
  #head: Repository = []
  /** The oldest commit that a host may have. */
  #oldest: Repository = []
  #planned: { readonly mishap: Mishap; readonly isLastRun: boolean } | undefined
  #conditions = initialConditions
  /** The commit before the latest change, which a revert restores. */
  #previous: Repository | undefined
  /** While the head is harmful: the commits without the whole change, and without its harmful edit. */
  #harm: { readonly reverted: Repository; readonly fixed: Repository; readonly commit: Repository } | undefined
  /** Instances with a failing check that has not succeeded since a commit added or edited it. */
  #suspect: readonly string[] = []
  /** Instances that were drained during the latest job, which therefore has not waited for their checks. */
  #unverified: readonly string[] = []
  /** The edit by hand that a host may still have. */
  #byHand: { readonly edited: Edited; readonly names: readonly string[] } | undefined
  /** Whether the spare has joined, and may lack the files. */
  #isSpareBare = false

  constructor(seed: number) {
    this.choices = new Choices(seeded(seed))
    this.#manners = new Choices(seeded(seed + 1))
    this.#commit({ title: 'the first commit', repository: firstRepository(new Draft([], this.choices)) })
    this.runJob()
  }

  /** Whether every host has the head. */
  get isFinished(): boolean {
    return this.#oldest === this.#head && this.#byHand === undefined && !this.#isSpareBare
  }

  get hosts(): readonly Host[] {
    return presentHosts(this.#conditions)
  }

  /** The next job starts with a run that has the mishap. With `isLastRun`, a harmless commit gets no other run. */
  planMishap(mishap: Mishap, isLastRun = false): void {
    this.#planned = { mishap, isLastRun }
  }

  /** Commits and deploys `count` edits among `names`. Returns false if none of them applies. */
  deployHarmless(names: readonly EditName[], count = 1): boolean {
    const edited = this.#harmless(names, count)
    if (edited === undefined) return false
    this.#previous = this.#harm === undefined ? this.#head : undefined
    this.#commit(edited)
    this.runJob()
    return true
  }

  /** Commits and deploys one edit among `names`, with one among `others`. Returns false if none of them applies. */
  deployHarmful(names: readonly EditName[], others: readonly EditName[] = []): boolean {
    const reverted = this.#head
    const other = this.#harmless(others, 1)
    const fixed = other?.repository ?? reverted
    const edited = attempt(() => {
      const { title, repository } = this.#edit(names, fixed)
      const changed = changedNames(fixed, repository)
      const used = [...changedNames(this.#oldest, fixed), ...(this.#byHand?.names ?? [])]
      const isDistinct = !used.some(name => changed.includes(name))
      // Maintenance mode belongs to an ID, which the model does not track.
      const endsDrain =
        changed.includes(aliasTarget) && this.#conditions.drained.some(key => key.startsWith(aliasTarget))
      return isDistinct && !endsDrain && this.#harms(repository).length > 0 ? { title, repository } : undefined
    })
    if (edited === undefined) return false
    this.#harm = { reverted, fixed, commit: edited.repository }
    this.#previous = undefined
    this.#commit({ ...edited, title: `HARMFUL: ${edited.title}${other ? `; also ${other.title}` : ''}` })
    this.runJob()
    return true
  }

  /** Reverts the harmful commit, or only its harmful edit, and retains the commits on top of it. */
  deployRepair(way: 'revert' | 'fix'): void {
    if (this.#harm === undefined) throw new Error('no commit is harmful')
    const { reverted, fixed, commit } = this.#harm
    const restored = (source: Repository): Repository => {
      const names = changedNames(source, commit)
      if (this.#head === commit) return source
      return [...this.#head.filter(one => !names.includes(one.name)), ...source.filter(one => names.includes(one.name))]
    }
    const isRevert = way === 'revert' && this.#isHarmless(restored(fixed), restored(reverted))
    this.#commit({
      title: `${isRevert ? 'revert' : 'fix'} the harmful commit`,
      repository: restored(isRevert ? reverted : fixed),
    })
    this.#harm = undefined
    // Events follow a repair, and they would meet the harm.
    this.#planned &&= { ...this.#planned, isLastRun: false }
    this.runJob()
  }

  /** Reverts a harmless commit. Returns false if that would do harm. */
  deployRevert(): boolean {
    const repository = this.#previous
    if (repository === undefined || !this.#isHarmless(this.#head, repository)) return false
    this.#previous = undefined
    this.#commit({ title: 'revert the last commit', repository })
    this.runJob()
    return true
  }

  /** Squashes the last commits, which every host has, and deploys the result. */
  deploySquash(): void {
    const count = this.choices.pick([1, 2, 3])
    this.steps.push({ type: 'squash', title: `squash the last ${count} commits`, count })
    this.#planned &&= { ...this.#planned, isLastRun: false }
    this.runJob()
  }

  /** Makes one of these edits on some hosts, and not in the repository. Returns false if none of them applies. */
  editByHand(names: readonly EditName[] = handEdits): boolean {
    const head = this.#head
    const edited = this.#harmless(names, 1)
    if (edited === undefined || !isSameRepository(declaredData(head), declaredData(edited.repository))) return false
    const { title, repository } = edited
    const deployed = this.hosts.filter(host => host !== spare || !this.#isSpareBare)
    const affected = deployed.filter(host => !isSameRepository(loadedBy(head, host), loadedBy(repository, host)))
    if (affected.length === 0) return false
    const hosts = this.choices.chance(0.5) ? affected : [this.choices.pick(affected)]
    this.#suspect = [
      ...this.#suspect,
      ...this.#editedAndFailing(head, repository),
      ...this.#editedAndFailing(repository, head),
    ]
    this.#byHand = { edited, names: changedNames(head, repository) }
    this.#previous = undefined
    this.steps.push({ type: 'hand edit', title: `by hand on ${hosts.join(', ')}: ${title}`, hosts, repository })
    return true
  }

  /** Commits the last edit by hand, which is then no drift. No other commit may have followed that edit. */
  deployHandEdit(): void {
    if (this.#byHand === undefined) throw new Error('nothing was edited by hand')
    const { title, repository } = this.#byHand.edited
    this.#commit({ title: `as by hand: ${title}`, repository })
    this.runJob()
  }

  /** Starts the spare on a new machine. Without `deploy.json5`, a commit has to give it a directory. */
  addSpare(): void {
    this.#event(`${spare} joins`, { absent: [] })
    this.#isSpareBare = true
    this.#previous = undefined
    if (this.choices.chance(0.25)) {
      const repository = [{ ...new Draft([], this.choices).newDocument(), directory: 'common' } as const]
      this.steps.push({ type: 'hand edit', title: `by hand on ${spare}: add a document`, hosts: [spare], repository })
      this.planMishap({ kind: 'no flags' })
    }
    if (hasFleetFile(this.#head)) return
    this.#commit({ title: `add ${spare}`, repository: [...this.#head, placeholderOf(spare)] })
    this.runJob()
  }

  /** Destroys the machine of the spare, and deletes its directory if it has one. */
  removeSpare(signal: NodeJS.Signals): void {
    const { down, drained } = this.#conditions
    const elsewhere = (keys: readonly string[]) => keys.filter(key => !key.endsWith(spare))
    this.#conditions = { ...this.#conditions, down: elsewhere(down), drained: elsewhere(drained), absent: [spare] }
    this.#retainSuspects(this.#suspect)
    this.#previous = undefined
    this.steps.push({ type: 'departure', title: `${spare} ends with ${signal}`, signal, conditions: this.#conditions })
    const repository = this.#head.filter(({ directory }) => directory !== spare)
    if (repository.length === this.#head.length) return
    this.#commit({ title: `remove ${spare}`, repository })
    this.runJob()
  }

  /**
   * No job can tell whether an edited check fails because of the edit. While such a check fails, the job may therefore
   * fail for a harmless commit too. It must pass once the instance has recovered.
   */
  runJob(): void {
    const instances = instancesIn(this.#head, this.#conditions)
    const harms = this.#harms(this.#head)
    const blocking = instances.filter(one => this.#suspect.includes(one.key) && !isDrained(one, this.#conditions))
    this.#unverified = instances.filter(one => isDrained(one, this.#conditions)).map(({ key }) => key)
    const keys = blocking.map(({ key }) => key).join(', ')
    const planned = this.#planned
    this.#planned = undefined
    const run = (expected: Outcome, reason: string): void => {
      if (planned !== undefined) this.#job(expected, reason, planned.mishap)
      // A slow run does all that a plain one does.
      const isLastRun = planned?.mishap.kind === 'slow copy' || (expected === 'pass' && planned?.isLastRun === true)
      if (!isLastRun) this.#job(expected, reason)
    }
    if (harms.some(({ isVerifiable }) => isVerifiable)) run('fail', 'the commit is harmful')
    else if (harms.length > 0) run('pass or fail', 'no host can verify the harm')
    else if (blocking.length === 0) run('pass', 'the commit is harmless')
    else {
      run('pass or fail', `${keys} has not passed since its check was edited`)
      const causes = blocking.flatMap(({ key, node }) => [key, keyOf(aliasTarget, node)])
      const { down, drained } = this.#conditions
      this.#event(`repair ${keys}`, { down: without(down, ...causes), drained: without(drained, ...causes) })
      this.#job('pass', 'the commit is harmless')
    }
  }

  /** While the head is harmful, only an instance that no pending commit affects can fail. */
  failInstance(key?: string): void {
    const related = this.#harm === undefined ? [] : [aliasTarget, ...this.#pendingNames()]
    const { down } = this.#conditions
    const candidates = instancesIn(this.#head, this.#conditions).filter(
      one => !related.includes(one.service.name) && !(this.#isSpareBare && one.host === spare),
    )
    const keys = without(
      candidates.map(one => one.key),
      ...down,
    )
    if (keys.length === 0) return
    const failed = key ?? this.choices.pick(keys)
    if (this.#unverified.includes(failed)) this.#suspect = [...this.#suspect, failed]
    this.#event(`${failed} fails`, { down: [...down, failed] })
  }

  /** Drains an instance, or a whole host. */
  drain(key: string): void {
    this.#event(`drain ${key}`, { drained: [...without(this.#conditions.drained, key), key] })
  }

  restart(host = this.choices.pick(this.hosts)): void {
    this.steps.push({ type: 'restart', title: `restart ${host}`, host })
  }

  /** Adds something that happens between two deployments. */
  drawEvent(): void {
    const { choices, hosts } = this
    const { down, drained, primary } = this.#conditions
    const onAgents = instancesIn(this.#head, this.#conditions).flatMap(({ key, node, host }) =>
      node === host ? key : [],
    )
    const undrainable = drained.filter(key => [...hosts, ...onAgents].includes(key))
    const kind = choices.pick(['fail', 'fail', 'drain', 'drain', 'restart', 'failover', 'job'])
    // The more instances are down or drained, the more likely one of them returns.
    if (kind === 'fail' && choices.chance(down.length / 3)) {
      const key = choices.pick(down)
      this.#event(`${key} recovers`, { down: without(down, key) })
    } else if (kind === 'drain' && choices.chance(undrainable.length / 2)) {
      const key = choices.pick(undrainable)
      this.#event(`undrain ${key}`, { drained: without(drained, key) })
    } else if (kind === 'fail') this.failInstance()
    else if (kind === 'drain') this.drain(choices.pick(choices.chance(0.4) ? hosts : onAgents))
    else if (kind === 'restart') this.restart()
    else if (kind === 'job') this.runJob()
    else {
      const host = choices.pick(permanentHosts.filter(one => one !== primary))
      this.#event(`${host} becomes the primary`, { primary: host })
    }
  }

  #harms(repository: Repository) {
    return harmsOf(everywhere(repository, this.#conditions), this.#conditions)
  }

  /** The definitions that may differ between the hosts, or are harmed. */
  #pendingNames(): readonly string[] {
    const harmed = this.#harms(this.#head).map(({ definition }) => definition.name)
    // Only that file makes the bare spare a host.
    const forSpare = this.#isSpareBare ? ['deploy.json5'] : []
    return [...changedNames(this.#oldest, this.#head), ...harmed, ...(this.#byHand?.names ?? []), ...forSpare]
  }

  #edit(names: readonly EditName[], repository: Repository): Edited {
    const name = this.choices.pick(names)
    const draft = new Draft(repository, this.choices)
    edits[name](draft)
    const subjects = changedNames(repository, draft.definitions).map(changed => {
      const copies = draft.definitions.filter(one => one.name === changed)
      return `${changed} in ${copies.map(({ directory }) => directory).join(' and ') || 'no directory'}`
    })
    if (subjects.length === 0 || !isWellFormed(draft.definitions)) throw new NoChoice()
    return { title: `${name} (${subjects.join(', ')})`, repository: draft.definitions }
  }

  /** Each edit changes other definitions than the edits before it, and than the pending commits. */
  #harmless(names: readonly EditName[], count: number): Edited | undefined {
    let result: Edited | undefined
    for (let done = 0; done < count; done++) {
      const before = result?.repository ?? this.#head
      const used = [...this.#pendingNames(), ...changedNames(this.#head, before)]
      const edited = attempt(() => {
        const { title, repository } = this.#edit(names, before)
        const isUnrelated = !changedNames(before, repository).some(name => used.includes(name))
        const canBeOrdered = movedServices(this.#oldest, repository).length < 2
        return isUnrelated && canBeOrdered && this.#isHarmless(before, repository) ? { title, repository } : undefined
      })
      if (edited !== undefined)
        result = { ...edited, title: result ? `${result.title}; ${edited.title}` : edited.title }
    }
    return result
  }

  #isHarmless(before: Repository, after: Repository): boolean {
    const harmed = (repository: Repository) =>
      harmsOf(everywhere(repository), this.#conditions)
        .map(({ host, definition }) => keyOf(definition.name, host))
        .sort()
        .join()
    return isWellFormed(after) && harmed(before) === harmed(after) && !addsCriticalCheck(before, after)
  }

  /** The instances with a failing check that `after` has added or edited. */
  #editedAndFailing(before: Repository, after: Repository): readonly string[] {
    const definitionOf = ({ key, service }: Instance, check: Check): string => {
      const scriptDirectory = check.script?.isShared === false ? service.directory : ''
      return JSON.stringify([
        key,
        service.id,
        checkId(service, check),
        service.port,
        scriptDirectory,
        { ...check, script: check.script?.name },
      ])
    }
    const known = instancesIn(before).flatMap(one => one.service.checks.map(check => definitionOf(one, check)))
    const edited = instancesIn(after).filter(one =>
      failingChecks(one, this.#conditions).some(check => !known.includes(definitionOf(one, check))),
    )
    return edited.map(({ key }) => key)
  }

  #commit({ title, repository }: Edited): void {
    const edited = this.#editedAndFailing(this.#head, repository)
    this.#head = repository
    this.#retainSuspects([...this.#suspect, ...edited])
    const hasTrailers = this.#planned?.mishap.kind !== 'no flags' && this.#manners.chance(0.6)
    this.steps.push({ type: 'commit', title: `commit: ${title}`, repository, hasTrailers })
  }

  #event(title: string, change: Partial<Conditions>): void {
    this.#conditions = { ...this.#conditions, ...change }
    this.#retainSuspects(this.#suspect)
    this.steps.push({ type: 'event', title, conditions: this.#conditions })
  }

  #retainSuspects(keys: readonly string[]): void {
    const instances = [...instancesIn(this.#head), ...instancesIn(this.#oldest)]
    const failing = instances.filter(one => failingChecks(one, this.#conditions).length > 0)
    this.#suspect = keys.filter(key => failing.some(one => one.key === key))
  }

  #job(expected: Outcome, reason: string, mishap?: Mishap): void {
    const clone = this.#manners.pick([undefined, 'full', 'shallow'])
    const rewritesFiles = this.#manners.chance(0.3)
    const manner = [
      clone && `${clone} clone`,
      rewritesFiles && 'rewriting copy',
      ...Object.values<string | number>(mishap ?? {}),
    ]
    const outcome = `${expected === 'pass or fail' ? 'may' : 'must'} ${expected}`
    const title = `run the job (${manner.filter(Boolean).join(', ') || 'plain'}), which ${outcome}: ${reason}`
    this.steps.push({ type: 'job', title, expected, clone, rewritesFiles, mishap })
    if (expected !== 'pass' || (mishap !== undefined && mishap.kind !== 'slow copy')) return
    this.#oldest = this.#head
    this.#byHand = undefined
    this.#isSpareBare = false
  }
}

/** The services with a name that both gains and loses a host. Two of them can require opposite orders. */
function movedServices(before: Repository, after: Repository): readonly string[] {
  const onlyIn = (one: Repository, other: Repository) =>
    instancesIn(one).flatMap(instance => {
      const counterparts = instancesIn(other).filter(({ key }) => key === instance.key)
      return without(declaredNames(instance), ...counterparts.flatMap(declaredNames))
    })
  const names = onlyIn(before, after).filter(name => onlyIn(after, before).includes(name))
  return [...new Set(names.map(name => name.replace(/.*\./, '')))]
}

/** A new TTL check, and a new check of an external node, are critical at first unless they have a `status`. */
function addsCriticalCheck(before: Repository, after: Repository): boolean {
  const previous = instancesIn(before)
  return instancesIn(after).some(({ key, service }) => {
    const known = previous.find(one => one.key === key)?.service.checks
    return (
      known !== undefined
      && decidingChecks(service).some(check => {
        if (check.options.status === 'passing') return false
        if (check.kind === 'ttl') return !known.some(({ reportedId }) => reportedId === check.reportedId)
        return service.isExternal === true && !known.some(({ kind, id }) => kind === check.kind && id === check.id)
      })
    )
  })
}
