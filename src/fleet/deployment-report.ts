import { fieldsOf, isObject } from '../lib/data/plain-data.js'
import type { Change } from '../model/changes.js'

/** Of each list in a report. */
export const maxDeploymentEntries = 16
const maxTextLength = 256

/** The revisions of one config directory. */
export interface DirectoryRevision {
  readonly directory: string
  /** The last revision that was applied completely; '' for none. */
  readonly running: string
  /** '' if the `REVISION` file is missing, empty or invalid. */
  readonly onDisk: string
}

/** A check that has not run yet, or that is new or edited and has failed in its latest run. */
export interface UnprovenCheck {
  readonly id: string
  /** The name of its service. '' for a check of the node, or for the entry of all checks that do not fit. */
  readonly service: string
  readonly hasRun: boolean
}

/** How far an agent has applied its files. */
export interface DeploymentReport {
  readonly revisions: readonly DirectoryRevision[]
  /** What it is still doing, as {@link pendingTexts} has it. An agent of a later release may report other codes. */
  readonly pending: readonly string[]
  /** At most one for each service. */
  readonly checks: readonly UnprovenCheck[]
}

export const pendingTexts = {
  reload: 'the files wait for a reload',
  removal: 'a removal is pending',
  sync: 'changes are not synced to the catalog yet',
  declared: 'declared data is not written to the catalog yet',
  template: 'a template is not rendered yet, or its command has not finished',
} as const

export type PendingCode = keyof typeof pendingTexts

const readText = (value: unknown): string => (typeof value === 'string' ? value.slice(0, maxTextLength) : '')
const readList = (value: unknown): readonly unknown[] =>
  Array.isArray(value) ? value.slice(0, maxDeploymentEntries) : []

export const readRevisions = (value: unknown): readonly DirectoryRevision[] =>
  readList(value)
    .map(fieldsOf)
    .map(one => ({ directory: readText(one.directory), running: readText(one.running), onDisk: readText(one.onDisk) }))

/** Bounds the report of another agent. Returns undefined if there is none. */
export const readDeploymentReport = (value: unknown): DeploymentReport | undefined =>
  isObject(value)
    ? {
        revisions: readRevisions(value.revisions),
        pending: readList(value.pending).map(readText),
        checks: readList(value.checks)
          .map(fieldsOf)
          .map(({ id, service, hasRun }) => ({
            id: readText(id),
            // A shortened name would select another service.
            service: readText(service) === service ? service : '',
            hasRun: hasRun === true,
          })),
      }
    : undefined

/** The entry of the change log for a revision that has started to run. It lists no service, since it changes none. */
export const revisionChange = (Node: string, { directory, running }: DirectoryRevision): Change => ({
  Kind: 'node',
  Action: 'deployed',
  Node,
  Services: [],
  Detail: `revision ${running} in ${directory}`,
})
