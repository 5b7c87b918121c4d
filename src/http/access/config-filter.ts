import type { AgentApi, PlanReport, ReloadReport } from '../../agent/index.js'
import { unrestrictedCaller } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import {
  possibleObjects,
  type DeclaredChange,
  type Diagnostic,
  type FileSubject,
  type LoadedFile,
  type ObjectDefinition,
} from '../../config/index.js'
import { sectionOfType } from '../../model/catalog/declared.js'
import { allowsReads, readAll } from '../../model/acl/read-permissions.js'
import type { ReadPermission } from '../../lib/problem.js'

type AgentState = Pick<AgentApi, 'services' | 'settings'>

/**
 * Removes from configuration reports what `/v1/agent/services` and `/v1/agent/checks` would hide from the caller. A
 * file is hidden as a whole, since its name, text and diagnostics all reveal what it declares.
 */
export class ConfigFilter {
  readonly #caller: Caller
  readonly #agent: AgentState
  readonly #readsAllEntries: boolean

  constructor(caller: Caller, agent: AgentState) {
    // The holder of the local credential can read the files themselves.
    this.#caller = caller.local === undefined ? caller : unrestrictedCaller
    this.#agent = agent
    this.#readsAllEntries = this.#canRead({ kind: 'unknown' })
  }

  get readsAllKeys(): boolean {
    return this.#caller.authorizer.allowsAll('key', 'read')
  }

  /** Whether the caller may read a text that has not been parsed. */
  canReadText(text: string): boolean {
    return this.#readsAllEntries && possibleObjects(text).every(subject => this.#canRead(subject))
  }

  files(files: readonly LoadedFile[]): readonly LoadedFile[] {
    const hidden = this.#hiddenPaths(files)
    return files
      .filter(({ path }) => !hidden.has(path))
      .map(file => ({ ...file, diagnostics: this.#diagnostics(file.diagnostics, hidden) }))
  }

  changes(changes: readonly DeclaredChange[]): readonly DeclaredChange[] {
    return changes.filter(change => subjectsOfChange(change).every(subject => this.#canRead(subject)))
  }

  plan<Report extends PlanReport>(report: Report): Report {
    const hidden = this.#hiddenPaths(report.files, ({ kind }) => kind === 'unchecked')
    const unchecked = this.#hiddenPaths(report.files)
    const isUnchecked = ({ at, other }: Diagnostic): boolean =>
      unchecked.has(at?.file ?? '') || unchecked.has(other?.file ?? '')
    return {
      ...report,
      changes: this.changes(report.changes),
      diagnostics: this.#diagnostics(report.diagnostics, hidden).map(one =>
        isUnchecked(one) ? positionOnly(one) : one,
      ),
    }
  }

  reload(report: ReloadReport): ReloadReport {
    const hidden = this.#hiddenPaths(report.files)
    // Nothing is known about the content of a deleted file.
    const present = new Set(report.removalsWait.length === 0 ? [] : report.files.map(({ path }) => path))
    const isShown = (path: string): boolean => (present.has(path) ? !hidden.has(path) : this.#readsAllEntries)
    return { ...this.plan(report), removalsWait: report.removalsWait.filter(isShown) }
  }

  #hiddenPaths(files: readonly LoadedFile[], isExempt?: (subject: FileSubject) => boolean): ReadonlySet<string> {
    const isShown = (subject: FileSubject): boolean => isExempt?.(subject) === true || this.#canRead(subject)
    return new Set(files.filter(file => !file.subjects.every(isShown)).map(({ path }) => path))
  }

  /** One summary replaces the hidden diagnostics, so that a failed reload still has a reason. */
  #diagnostics(all: readonly Diagnostic[], hidden: ReadonlySet<string>): readonly Diagnostic[] {
    const isHidden = ({ code, at, other }: Diagnostic): boolean =>
      hidden.has(at?.file ?? '')
      || hidden.has(other?.file ?? '')
      // This diagnostic names services from other files.
      || (code === 'alias-circle' && !this.#readsAllEntries)
    const removed = all.filter(isHidden)
    return removed.length === 0 ? all : [...all.filter(one => !isHidden(one)), summaryOf(removed)]
  }

  #canRead(subject: FileSubject): boolean {
    return allowsReads(this.#caller.authorizer, permissionsFor(subject, this.#agent))
  }
}

/** What a caller needs in order to see in which file a diagnostic is. */
export function diagnosticPermissions(
  { code, at, other }: Diagnostic,
  files: readonly LoadedFile[],
  agent: AgentState,
): readonly ReadPermission[] {
  const subjects = files.flatMap(({ path, subjects }) => (path === at?.file || path === other?.file ? subjects : []))
  if (code === 'alias-circle') subjects.push({ kind: 'unknown' })
  return subjects.flatMap(subject => (subject.kind === 'unchecked' ? [] : permissionsFor(subject, agent)))
}

function permissionsFor(subject: FileSubject, agent: AgentState): readonly ReadPermission[] {
  const ownNode = { resource: 'node', name: agent.settings.nodeName } as const
  switch (subject.kind) {
    case 'service':
    case 'key':
    case 'query':
    case 'node':
      return [{ resource: subject.kind, name: subject.name }]
    case 'check': {
      if (subject.serviceId === '') return [ownNode]
      const name = agent.services().get(subject.serviceId)?.definition.name
      return name === undefined ? [readAll('service'), ownNode] : [{ resource: 'service', name }]
    }
    case 'acl':
      return [readAll('acl')]
    case 'prefix':
      return [{ resource: 'key', name: subject.name, isPrefix: true }]
    case 'unchecked':
      return [readAll('key')]
    case 'any-node':
      return [readAll('node')]
    case 'unknown':
      return [readAll('service'), ownNode]
  }
}

/** Returns the subjects of a change, before and after. */
function subjectsOfChange(change: DeclaredChange): readonly FileSubject[] {
  if (change.kind === 'service')
    return versionsOf(change).map(({ definition: { name } }) => ({ kind: 'service', name }))
  if (change.kind === 'check')
    return versionsOf(change).map(({ definition: { serviceId } }) => ({ kind: 'check', serviceId }))
  if (change.kind === 'template' || change.kind === 'watch') return []
  if (change.kind === 'node')
    return versionsOf(change).flatMap(({ definition }): readonly FileSubject[] => [
      definition,
      ...(definition.kind === 'node' ? definition.services : []).map(({ name }) => ({
        kind: 'service' as const,
        name,
      })),
    ])
  return [isObjectKind(change.kind) ? { kind: change.kind, name: change.id } : { kind: 'acl' }]
}

const isObjectKind = (kind: string): kind is ObjectDefinition['kind'] => Object.hasOwn(sectionOfType, kind)

const versionsOf = <Entry>(change: { readonly before?: Entry; readonly declared?: Entry }): readonly Entry[] =>
  [change.before, change.declared].filter(entry => entry !== undefined)

/** The message, the hint and the key of a diagnostic all quote the file. */
const positionOnly = ({ key: _key, ...diagnostic }: Diagnostic): Diagnostic => ({
  ...diagnostic,
  message: 'the details are hidden, because an invalid file may contain keys',
  hint: 'run "muster validate" on the machine, or use a token with key:read on all keys',
})

const summaryOf = (removed: readonly Diagnostic[]): Diagnostic => ({
  severity: removed.some(({ severity }) => severity === 'error') ? 'error' : 'warning',
  code: 'hidden-by-acl',
  message: `${removed.length} ${removed.length === 1 ? 'diagnostic concerns' : 'diagnostics concern'} files that this token cannot read`,
  hint: 'use a token with read permission on all services and on this node (and on the keys, queries, nodes and ACL objects that they declare), or run "muster validate" on the machine',
})
