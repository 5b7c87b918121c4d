import { fieldsOf, isObject, type Fields } from '../lib/data/plain-data.js'
import type { Change } from '../model/changes.js'

/** Of each list in a report. */
export const maxDeploymentEntries = 16
/** A standby is excused only if the same check is among this many passing ones of another host. */
export const maxPassingDigests = 100
const maxDigestLength = 16
const maxTextLength = 256

/** The revisions of one config directory. */
export interface DirectoryRevision {
  readonly directory: string
  /** The last revision that was applied completely; '' for none. */
  readonly running: string
  /** '' if the `REVISION` file is missing, empty or invalid. */
  readonly onDisk: string
}

export const findingStates = [
  'not-run',
  'failed',
  'warning',
  'awaits-report',
  'tag-lost',
  'maintenance',
  'failed-earlier',
  'unreported',
] as const

export type FindingState = (typeof findingStates)[number]

export const findingKindOf = (kind: unknown): Finding['kind'] =>
  kind === 'tag' || kind === 'watch' || kind === 'template' ? kind : 'check'

/** A check, a tag, a watch or a template that has not shown that a deployment works. */
export interface Finding {
  readonly state: FindingState
  readonly kind: 'check' | 'tag' | 'watch' | 'template'
  /** The check's ID, the tag, or the position of the watch or template. '' in the entry for all that do not fit. */
  readonly id: string
  /** The name of its service, or ''. */
  readonly service: string
  /** The name of an external node, or ''. */
  readonly node: string
  /**
   * Identifies the definition of a check that has never succeeded, if its instance was not in DNS before. It must not
   * appear in a response of the API.
   */
  readonly digest?: string
}

export interface Findings {
  /** These hold the deployment back. */
  readonly suspects: readonly Finding[]
  /** These do not, and the deployment may have broken them unnoticed. */
  readonly unverified: readonly Finding[]
}

/** How far an agent has applied its files. */
export interface DeploymentReport {
  readonly revisions: readonly DirectoryRevision[]
  /** What it is still doing, as {@link pendingTexts} has it. An agent of a later release may report other codes. */
  readonly pending: readonly string[]
  readonly own: Findings
  /** Of the declared nodes. Only the leader reports them. */
  readonly external?: Findings | undefined
  /** The {@link Finding.digest} of each passing check of an instance. */
  readonly passing?: readonly string[] | undefined
  /** Milliseconds since the agent has applied its last revision, or one of the suspect checks has succeeded. */
  readonly revisionAge?: number | undefined
  /** For how many milliseconds a change of data has waited for a template. Undefined without templates. */
  readonly templateLag?: number | undefined
}

/** How long a change may take to reach the templates of another agent, in ms. */
const propagationMs = 1000

/** Whether templates that lag this much have processed a change of that age. Both are in milliseconds. */
export const areTemplatesCurrent = (lag: number | undefined, changeAge = Infinity): boolean =>
  lag === undefined || lag + propagationMs <= changeAge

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

const readAge = (value: unknown): number | undefined => (typeof value === 'number' ? Math.max(0, value) : undefined)

/** A shortened name would select something else. */
const readName = (value: unknown): string => (readText(value) === value ? value : '')

const isDigest = (value: unknown): value is string => typeof value === 'string' && value.length <= maxDigestLength

/** A state of a later release counts as `otherwise`. */
const readFindingList = (value: unknown, otherwise: FindingState): readonly Finding[] =>
  readList(value)
    .map(fieldsOf)
    .map(({ state, kind, id, service, node, digest }) => ({
      state: findingStates.find(one => one === state) ?? otherwise,
      kind: findingKindOf(kind),
      id: readText(id),
      service: readName(service),
      node: readName(node),
      ...(isDigest(digest) && { digest }),
    }))

const readFindings = ({ suspects, unverified }: Fields): Findings => ({
  suspects: readFindingList(suspects, 'not-run'),
  unverified: readFindingList(unverified, 'unreported'),
})

/** Bounds the report of another agent. A report without findings counts as none, so that it is no success. */
export const readDeploymentReport = (value: unknown): DeploymentReport | undefined =>
  isObject(value) && isObject(value.own)
    ? {
        revisions: readRevisions(value.revisions),
        pending: readList(value.pending).map(readText),
        own: readFindings(value.own),
        external: isObject(value.external) ? readFindings(value.external) : undefined,
        passing: Array.isArray(value.passing) ? value.passing.slice(0, maxPassingDigests).filter(isDigest) : undefined,
        revisionAge: readAge(value.revisionAge),
        templateLag: readAge(value.templateLag),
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
