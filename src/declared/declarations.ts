import PQueue from 'p-queue'
import type { CheckDefinition, Diagnostic, FileSubject, NodeDefinition } from '../config/index.js'
import type { Problem } from '../lib/problem.js'
import type { Caller } from '../model/acl/access.js'
import { sameName } from '../lib/text/same-name.js'
import {
  sectionOfType,
  type DeclaredSection,
  type LookupSubject,
  type PlannedChange,
} from '../model/catalog/declared.js'
import { DeclaringFiles, type FileRecords } from './declaring-files.js'
import { dryRun } from './dry-run.js'
import { objectsOf, type Change, type DeclaredKind, type DeclaredLoad, type Failure, type KindDeps } from './kind.js'
import { DeclaredAcls } from './kinds/acl.js'
import { CatalogChecksSetting } from './kinds/catalog-checks.js'
import { DeclaredKeys } from './kinds/keys.js'
import { DeclaredNodes } from './kinds/nodes.js'
import { DeclaredQueries } from './kinds/queries.js'
import { diagnosticsOf, failureProblems, mayRead, problemsOf } from './problems.js'
import { Reconciler } from './reconciler.js'
import { brokenReferences, secretsOf, type References } from './references.js'

const kinds: readonly (new (deps: KindDeps) => DeclaredKind)[] = [
  DeclaredAcls,
  DeclaredKeys,
  DeclaredQueries,
  DeclaredNodes,
  CatalogChecksSetting,
]

/** How long a requested reload waits for the catalog, in milliseconds. */
const maxReloadWaitMs = 5000

const planOps = { create: 'add', update: 'change', delete: 'remove' } as const

const plannedChange = ({ op, kind, name, location, isRelease }: Change): PlannedChange | [] =>
  op === 'record' || isRelease === true ? [] : { op: planOps[op], kind, name, location }

/** A reload deletes the tokens of the running files, unless it declares them again. */
function withoutDeclaredTokens(references: References, running: DeclaredLoad): References {
  let secrets: ReadonlySet<string> | undefined
  const isDeclared = (secret: string): boolean => (secrets ??= secretsOf(running)).has(secret.toLowerCase())
  return { ...references, isTokenInvalid: secret => references.isTokenInvalid(secret) || isDeclared(secret) }
}

type DeclarationsDeps = Omit<KindDeps, 'onChange'> & { readonly records: FileRecords; readonly references?: References }

/** Everything that a server declares for the whole datacenter. */
export class Declarations {
  readonly #deps: DeclarationsDeps
  readonly #reconcilers: readonly Reconciler[]
  readonly #files = new Map<DeclaredSection, DeclaringFiles>()
  /** Each plan holds a copy of all files. */
  readonly #plans = new PQueue({ concurrency: 1 })
  #load: DeclaredLoad
  #updated: Promise<unknown> = Promise.resolve()
  #runningUpdates = 0
  #isLeader = false
  /** Whether the update in progress only applies delayed removals. It then does not restart the quiet periods. */
  #isDelayedUpdate = false

  /** Nothing is written before the catalog is loaded. */
  constructor(deps: DeclarationsDeps, load: DeclaredLoad) {
    this.#deps = deps
    this.#load = load
    for (const section of new Set(Object.values(sectionOfType)))
      this.#files.set(section, new DeclaringFiles(section, deps.records, load))
    const filesOf = (section: DeclaredSection): DeclaringFiles | undefined => this.#files.get(section)
    const isLeader = (): boolean => this.#isLeader
    const isComplete = (): boolean => this.#isComplete
    const onChange = (): void => {
      if (!this.#isDelayedUpdate) for (const { quiet } of this.#reconcilers) quiet.restart()
    }
    this.#reconcilers = kinds.map(
      Kind => new Reconciler(all => new Kind(all), { ...deps, isLeader, isComplete, filesOf, onChange }),
    )
    for (const { kind, loop } of this.#reconcilers)
      // The catalog fails to load only if the agent closes first.
      Promise.all([kind.update(load), deps.catalog.whenLoaded]).then(
        () => loop.run(),
        () => undefined,
      )
  }

  /** Whether this server declares objects that have not been written for the first time yet. */
  get isPending(): boolean {
    const isWaiting = ({ kind, hasSettled }: Reconciler): boolean => kind.followsLeader !== true && !hasSettled
    return this.#load.declared.objects.size > 0 && this.#reconcilers.some(isWaiting)
  }

  /** Whether the catalog has the last update, apart from what the problems report. */
  get isApplied(): boolean {
    return this.#runningUpdates === 0 && this.#reconcilers.every(({ isApplied }) => isApplied)
  }

  /** Whether `kv` names a directory that has never been loaded. */
  get isUnloaded(): boolean {
    return this.#reconcilers.some(({ kind }) => kind.isUnloaded?.() === true)
  }

  /** False while a file that may declare objects has lost even its last valid version. */
  get #isComplete(): boolean {
    const isLocal = ({ kind }: FileSubject): boolean => ['service', 'check', 'unchecked'].includes(kind)
    return this.#load.files.every(({ hasLostContent, subjects }) => hasLostContent !== true || subjects.every(isLocal))
  }

  /** The checks of external nodes in this server's files, by the version that the catalog stores. */
  get checkDefinitions(): ReadonlyMap<string, CheckDefinition> {
    return (
      this.#reconcilers.map(({ kind }) => kind).find(kind => kind instanceof DeclaredNodes)?.definitions ?? new Map()
    )
  }

  update(load: DeclaredLoad): void {
    this.#isDelayedUpdate = load.isDelayed === true
    this.#load = load
    this.#runningUpdates++
    this.#updated = Promise.all(
      this.#reconcilers.map(async ({ kind, loop, quiet }) => {
        if (!this.#isDelayedUpdate) quiet.restart()
        await kind.update(load)
        this.#files.get(kind.section)?.update(load)
        if (!load.isExplicit) return
        quiet.end(kind.digest())
        loop.request()
      }),
    ).finally(() => {
      this.#isDelayedUpdate = false
      this.#runningUpdates--
    })
  }

  setLeader(isLeader: boolean): void {
    this.#isLeader = isLeader
    for (const { loop } of this.#reconcilers) loop.request()
  }

  /** Waits until the last update has been written, and reports what has not. */
  async settle(caller: Caller): Promise<readonly Diagnostic[]> {
    await this.#updated
    const reports = this.#reconcilers.map(async (reconciler): Promise<readonly Diagnostic[]> => {
      const { kind, loop } = reconciler
      if (!this.#deps.catalog.loaded && kind.digest() === '') return []
      if (this.#deps.catalog.loaded && (await loop.settle(maxReloadWaitMs)))
        return diagnosticsOf(kind, problemsOf(reconciler, this.#failures(reconciler), caller, 0))
      const message = `"${kind.section}" has not been written to the catalog yet`
      return [
        {
          severity: 'warning',
          code: 'declared-pending',
          message,
          hint: 'the server keeps trying; see "muster doctor"',
        },
      ]
    })
    return (await Promise.all(reports)).flat()
  }

  problems(caller: Caller): readonly Problem[] {
    return this.#reconcilers.flatMap(reconciler =>
      problemsOf(reconciler, [...this.#failures(reconciler), ...reconciler.orphans], caller),
    )
  }

  /** The problems of the queries or nodes behind a DNS name, as far as the caller may read them. */
  problemsBehind({ type, name }: LookupSubject, caller: Caller): readonly Problem[] {
    const resource = type === 'query' ? type : 'node'
    const hasService = ({ services }: NodeDefinition): boolean =>
      services.some(
        service => sameName(service.name, name) && caller.authorizer.allows('service', 'read', service.name),
      )
    const names = new Set(
      objectsOf(this.#load, resource).flatMap(({ definition }) => {
        const matches =
          type === 'service' && definition.kind === 'node' ? hasService(definition) : sameName(definition.name, name)
        return matches && mayRead(caller, { resource }, definition.name) ? definition.name : []
      }),
    )
    return this.#reconcilers
      .filter(({ kind }) => kind.resource === resource)
      .flatMap(one =>
        failureProblems(
          one.kind,
          this.#failures(one).filter(failure => names.has(failure.name)),
          caller,
        ),
      )
  }

  /**
   * Previews a load of other declarations. Returns their problems, and two kinds of changes that a comparison of the
   * config files would miss: changes to keys, whose values can come from separate files, and changes that the catalog
   * would reject.
   */
  async plan(
    { declared, settings }: Pick<DeclaredLoad, 'declared' | 'settings'>,
    caller: Caller,
  ): Promise<{ readonly changes: readonly PlannedChange[]; readonly diagnostics: readonly Diagnostic[] }> {
    const load = { declared, settings: { ...settings, autoReloadConfig: false }, files: [], isExplicit: false }
    const plans = await this.#plans.add(() =>
      Promise.all(
        kinds.map(Kind => this.#planKind(new Kind({ ...this.#deps, onChange: () => undefined }), load, caller)),
      ),
    )
    return { changes: plans.flatMap(one => one.changes), diagnostics: plans.flatMap(one => one.diagnostics) }
  }

  close(): void {
    for (const { kind, loop } of this.#reconcilers) {
      loop.close()
      kind.close?.()
    }
  }

  /** The one source of what `problems`, `reload`, `plan` and `explain` report about the running declarations. */
  #failures({ kind, failures }: Reconciler): readonly Failure[] {
    const { catalog, references } = this.#deps
    return catalog.loaded && references ? [...failures, ...brokenReferences(kind, this.#load, references)] : failures
  }

  async #planKind(kind: DeclaredKind, load: DeclaredLoad, caller: Caller) {
    const { catalog, references } = this.#deps
    try {
      await kind.update(load)
      const { changes, rejected } = await dryRun(kind, catalog)
      const failures = [
        ...(kind.failures?.() ?? []),
        ...rejected.values(),
        ...(references ? brokenReferences(kind, load, withoutDeclaredTokens(references, this.#load)) : []),
      ]
      // Some failures appear only during a write. If the same declarations are already running, their reconciler knows
      // those failures.
      const running = this.#reconcilers.find(
        one => one.kind.section === kind.section && one.kind.digest() === kind.digest(),
      )
      const known = running?.failures.filter(({ code }) => code !== 'declared-unreadable') ?? []
      const problems = running
        ? problemsOf(running, [...failures, ...known], caller)
        : failureProblems(kind, failures, caller)
      // Every write of an ACL object has the op `update`, even if it creates the object.
      const isNew = (change: Change): boolean =>
        kind.resource === 'acl'
        && !catalog.aclOrigins.all().some(one => one.kind === change.kind && one.name === change.name)
      const listed = changes.filter(change => change.kind === 'key' || rejected.has(change))
      return {
        changes: listed.flatMap(change =>
          mayRead(caller, kind, change.name) ? plannedChange(isNew(change) ? { ...change, op: 'create' } : change) : [],
        ),
        diagnostics: diagnosticsOf(kind, problems),
      }
    } finally {
      kind.close?.()
    }
  }
}
