import PQueue from 'p-queue'
import type { CheckDefinition, Diagnostic, FileSubject } from '../config/index.js'
import { problemSeverities, type Problem } from '../lib/problem.js'
import type { Caller } from '../model/acl/access.js'
import type { KeyPlan } from '../model/catalog/declared.js'
import type { DeclaredKind, DeclaredLoad, Failure, KindDeps } from './kind.js'
import { DeclaredAcls } from './kinds/acl.js'
import { CatalogChecksSetting } from './kinds/catalog-checks.js'
import { DeclaredKeys } from './kinds/keys.js'
import { DeclaredNodes } from './kinds/nodes.js'
import { DeclaredQueries } from './kinds/queries.js'
import { Reconciler } from './reconciler.js'

const kinds: readonly (new (deps: KindDeps) => DeclaredKind)[] = [
  DeclaredAcls,
  DeclaredKeys,
  DeclaredQueries,
  DeclaredNodes,
  CatalogChecksSetting,
]

/** Maximum failures that are reported for each kind. */
const maxFailures = 100
/** How long a requested reload waits for the catalog, in milliseconds. */
const maxReloadWaitMs = 5000

const planOps = { create: 'add', update: 'change', delete: 'remove' } as const

/** Everything that a server declares for the whole datacenter. */
export class Declarations {
  readonly #deps: Omit<KindDeps, 'onChange'>
  readonly #reconcilers: readonly Reconciler[]
  /** Each plan holds a copy of all files. */
  readonly #plans = new PQueue({ concurrency: 1 })
  #load: DeclaredLoad
  #updated: Promise<unknown> = Promise.resolve()
  #isLeader = false

  /** Nothing is written before the catalog is loaded. */
  constructor(deps: Omit<KindDeps, 'onChange'>, load: DeclaredLoad) {
    this.#deps = deps
    this.#load = load
    const isLeader = (): boolean => this.#isLeader
    this.#reconcilers = kinds.map(
      Kind => new Reconciler(all => new Kind(all), { ...deps, isLeader, isComplete: () => this.#isComplete }),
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

  /** False while a file that may declare objects has no usable content, not even a last good one. */
  get #isComplete(): boolean {
    const isLocal = ({ kind }: FileSubject): boolean => kind === 'service' || kind === 'check'
    return this.#load.files.every(({ state, subjects }) => state !== 'refused' || subjects.every(isLocal))
  }

  /** The checks of external nodes in this server's files, by the version that the catalog stores. */
  get checkDefinitions(): ReadonlyMap<string, CheckDefinition> {
    return (
      this.#reconcilers.map(({ kind }) => kind).find(kind => kind instanceof DeclaredNodes)?.definitions ?? new Map()
    )
  }

  update(load: DeclaredLoad): void {
    this.#load = load
    this.#updated = Promise.all(
      this.#reconcilers.map(async ({ kind, loop }) => {
        await kind.update(load)
        if (load.isExplicit) loop.request()
      }),
    )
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
        // A reload has never failed because of an ACL object, whose secret file may be written afterwards.
        return problemsOf(reconciler, caller, 0).map(one => diagnosticOf(one, kind.followsLeader && 'warning'))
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
    return this.#reconcilers.flatMap(reconciler => problemsOf(reconciler, caller))
  }

  /** Reads the files that `kv` names, and returns the keys that differ from the catalog and the caller may read. */
  async planKeys(
    { declared, settings }: Pick<DeclaredLoad, 'declared' | 'settings'>,
    caller: Caller,
  ): Promise<KeyPlan & { readonly diagnostics: readonly Diagnostic[] }> {
    const plan = async () => {
      const kind = new DeclaredKeys({ ...this.#deps, onChange: () => undefined })
      await kind.update({ declared, settings: { ...settings, autoReloadConfig: false }, files: [], isExplicit: false })
      const changes = kind
        .difference()
        .flat()
        .flatMap(({ op, kind: type, name, location }) =>
          type === 'key' && op !== 'record' && caller.authorizer.allows('key', 'read', name)
            ? { op: planOps[op], key: name, location }
            : [],
        )
      const diagnostics = failureProblems(kind, kind.failures(), caller).map(one => diagnosticOf(one))
      kind.close()
      return { changes, diagnostics }
    }
    return this.#plans.add(plan)
  }

  close(): void {
    for (const { kind, loop } of this.#reconcilers) {
      loop.close()
      kind.close?.()
    }
  }
}

function problemsOf(reconciler: Reconciler, caller: Caller, graceMs?: number): readonly Problem[] {
  const { kind, failures } = reconciler
  const conflict = reconciler.conflict(graceMs)
  const problems = failureProblems(kind, failures, caller)
  return conflict === undefined
    ? problems
    : [...problems, { code: 'declared-conflict', subject: kind.section, ...conflict }]
}

function failureProblems(
  { section, noun, resource }: DeclaredKind,
  failures: readonly Failure[],
  { authorizer }: Caller,
): readonly Problem[] {
  return failures.slice(0, maxFailures).map(({ code, kind, name, location, cause, remedy }): Problem => {
    if (!authorizer.allows(resource, 'read', resource === 'acl' ? '' : name)) {
      const hint = `use a token with ${resource}:read to see why`
      return { code, subject: section, cause: `${noun} does not match its config file`, remedy: hint }
    }
    const [, file, line] = /^(.+):(\d+)$/s.exec(location) ?? []
    const at = file === undefined ? undefined : { file, line: Number(line) }
    return {
      code,
      subject: location,
      cause: `the ${kind.replace('-', ' ')} ${JSON.stringify(name)}: ${cause}`,
      remedy,
      at,
    }
  })
}

const diagnosticOf = (
  { code, at, cause: message, remedy: hint }: Problem,
  severity: Diagnostic['severity'] = problemSeverities[code],
): Diagnostic => ({
  ...{ severity, code, message, hint },
  ...(at !== undefined && { at: { ...at, column: 1 } }),
})
