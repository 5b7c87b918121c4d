// Reduces the comparison of one host to the names that decide its stage.
import path from 'node:path'
import { isInside } from '../../lib/fs/paths.js'
import { serviceNames, type Change, type Comparison, type PlanTarget } from '../../config/index.js'
import type { Risks } from './batches.js'
import {
  checkName,
  declaredData,
  definitionsOf,
  fileName,
  serviceName,
  watchName,
  type Definition,
} from './definitions.js'
import type { OtherFiles } from './other-files.js'
import { risksOf } from './risks.js'

export interface ChangedFile {
  /** The same for files with the same path in the directories of different hosts. */
  readonly name: string
  /** The host's new definitions that mention the file. */
  readonly users: readonly string[]
  /** Also true if only an old definition mentions it, or if a key is read from it. */
  readonly isMentioned: boolean
}

/** Which definitions a changed file affects is still open, because that depends on the other hosts. */
export interface HostDifference {
  readonly host: string
  readonly edits: readonly string[]
  readonly removals: readonly string[]
  readonly gains: readonly string[]
  readonly losses: readonly string[]
  readonly files: readonly ChangedFile[]
  /** The new definitions that start a program. */
  readonly programs: readonly string[]
  /** What the new definitions read from other hosts. */
  readonly reads: readonly (readonly [definition: string, source: string])[]
  readonly readersOfNewKeys: readonly string[]
  readonly risks: Risks
  /** The names of the new definitions. */
  readonly definitions: ReadonlySet<string>
}

export function hostDifference(target: PlanTarget, comparison: Comparison, otherFiles: OtherFiles): HostDifference {
  const { before, after, applied, settings } = comparison
  const mask = (name: string): string => after.load.secrets.mask(name)
  const old = definitionsOf(before)
  const current = definitionsOf(after)
  const currentNames = new Set(current.map(({ name }) => name))
  const oldNames = new Set(old.map(({ name }) => name))
  const isRemoved = (name: string): boolean => name !== declaredData && oldNames.has(name) && !currentNames.has(name)

  // The plan itself finds named files anywhere in the checkout, and config files that are invalid in OLD.
  const configFiles = new Set([before, after].flatMap(({ load, files }) => load.files.map(f => files.nameOf(f.path))))
  const planned = applied.filter(({ kind }) => kind === 'file').map(({ id }) => id)
  const changedIds = new Set(applied.filter(({ kind }) => kind === 'service').map(({ id }) => id))
  const followers = current.filter(({ aliasTargets = [] }) => aliasTargets.some(id => changedIds.has(id)))
  const changed = [
    ...followers.map(({ name }) => name),
    ...applied.flatMap(change => namesOf(change, comparison)),
    ...settings.map(({ key }) => `setting ${key}`),
    ...planned.filter(file => configFiles.has(file)).map(file => fileName(file, target)),
  ]
  const files = new Set([
    ...otherFiles.changedFor(target),
    ...planned.filter(file => !configFiles.has(file)).map(file => path.normalize(file)),
  ])
  const keySources = [before, after].flatMap(version => version.keySources())
  const services = serviceNames(comparison)
  const newKeys = applied.filter(({ op, kind }) => op === 'add' && kind === 'key').map(({ id }) => path.basename(id))
  const readsNewKey = ({ namesInText }: Definition): boolean => newKeys.some(key => namesInText?.has(key))
  return {
    host: target.host ?? '',
    edits: changed.filter(name => !isRemoved(name)).map(mask),
    removals: changed.filter(isRemoved).map(mask),
    gains: [...services.after].filter(name => !services.before.has(name)),
    losses: [...services.before].filter(name => !services.after.has(name)),
    files: [...files].map(file => {
      const base = path.basename(file)
      const isKey = [target.before, target.after].some(({ root }) =>
        keySources.some(source => isInside(source, path.resolve(root, file))),
      )
      // The file of a key is often named after it. A template that reads the key does not use that file.
      const mentions = ({ fileNames, namesInText }: Definition): boolean =>
        fileNames.has(base) || (!isKey && namesInText?.has(base) === true)
      const users = current.filter(mentions).map(({ name }) => mask(name))
      const isMentioned = isKey || users.length > 0 || old.some(mentions)
      return { name: fileName(file, target), users, isMentioned }
    }),
    programs: current.filter(({ startsProgram }) => startsProgram).map(({ name }) => mask(name)),
    reads: current.flatMap(({ name, reads = [] }) => reads.map(source => [mask(name), source] as const)),
    readersOfNewKeys: current.filter(readsNewKey).map(({ name }) => mask(name)),
    risks: risksOf(target, comparison, {
      files: [...files],
      definitions: [
        ...followers.map(({ name }) => ({ name: mask(name) })),
        ...applied.flatMap(change => namesOf(change, comparison).map(name => ({ name: mask(name), change }))),
      ],
    }),
    definitions: new Set([...currentNames].map(mask)),
  }
}

/** An edit has two names if it renames a service, or moves a check to another one. */
function namesOf(change: Change, { before, after }: Comparison): readonly string[] {
  const both = <Entry>(one: { readonly before?: Entry; readonly declared?: Entry }): readonly Entry[] =>
    [one.before, one.declared].filter(entry => entry !== undefined)
  if (change.kind === 'service') return both(change).map(({ definition }) => serviceName(definition))
  if (change.kind === 'check')
    return both(change).map(one => checkName(one.definition, (one === change.before ? before : after).load.declared))
  if (change.kind === 'watch') {
    // The plan does not record which watch an edited one replaces.
    const remaining = new Set(after.load.declared.watches.map(watchName))
    const replaced = change.op === 'change' ? before.load.declared.watches.map(watchName) : []
    return [...both(change).map(watchName), ...replaced.filter(name => !remaining.has(name))]
  }
  if (change.kind === 'template' || change.kind === 'variable') return [`${change.kind} ${change.id}`]
  return change.kind === 'host' || change.kind === 'file' ? [] : [declaredData]
}
