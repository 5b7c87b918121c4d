import type { Change } from '../model/changes.js'
import {
  anything,
  guarded,
  ifValid,
  list,
  object,
  objectOrEmpty,
  oneOf,
  orElse,
  type Decoded,
  type Decoder,
} from '../lib/json/decoders.js'

/** Of each list in a report. */
export const maxDeploymentEntries = 16
/** A standby is excused only if the same check is among this many passing ones of another host. */
export const maxPassingDigests = 100
const maxDigestLength = 16
const maxTextLength = 256

const readText = (value: unknown): string => (typeof value === 'string' ? value.slice(0, maxTextLength) : '')
/** A shortened name would select something else. */
const readName = (value: unknown): string => (readText(value) === value ? value : '')
const readAge = (value: unknown): number | undefined => (typeof value === 'number' ? Math.max(0, value) : undefined)
const isDigest = (value: unknown): value is string => typeof value === 'string' && value.length <= maxDigestLength
const entries = <Item>(item: Decoder<Item>): Decoder<readonly Item[]> => orElse(list(item, maxDeploymentEntries), [])

/** The revisions of one config directory. */
const directoryRevision = objectOrEmpty({
  directory: readText,
  /** The last revision that was applied completely; '' for none. */
  running: readText,
  /** '' if the `REVISION` file is missing, empty or invalid. */
  onDisk: readText,
})
export type DirectoryRevision = Decoded<typeof directoryRevision>

export const readRevisions = entries(directoryRevision)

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

export const findingKindOf = orElse(oneOf('tag', 'watch', 'template'), 'check')

/**
 * A check, a tag, a watch or a template that has not shown that a deployment works. A state of a later release counts
 * as `otherwise`.
 */
const finding = (otherwise: FindingState) =>
  objectOrEmpty({
    state: orElse(oneOf(...findingStates), otherwise),
    kind: findingKindOf,
    /** The check's ID, the tag, or the position of the watch or template. '' in the entry for all that do not fit. */
    id: readText,
    /** The name of its service, or ''. */
    service: readName,
    /** The name of an external node, or ''. */
    node: readName,
    /**
     * Identifies the definition of a check that has never succeeded, if its instance was not in DNS before. It must not
     * appear in a response of the API.
     */
    digest: ifValid(guarded('a digest', isDigest)),
  })
export type Finding = Decoded<ReturnType<typeof finding>>

const findings = object({
  /** These hold the deployment back. */
  suspects: entries(finding('not-run')),
  /** These do not, and the deployment may have broken them unnoticed. */
  unverified: entries(finding('unreported')),
})
export type Findings = Decoded<typeof findings>

/** How far an agent has applied its files. */
const deploymentReport = object({
  revisions: readRevisions,
  /** What it is still doing, as {@link pendingTexts} has it. An agent of a later release may report other codes. */
  pending: entries(readText),
  own: findings,
  /** Of the declared nodes. Only the leader reports them. */
  external: ifValid(findings),
  /** The {@link Finding.digest} of each passing check of an instance. */
  passing: ifValid((value): readonly string[] => list(anything, maxPassingDigests)(value).filter(isDigest)),
  /** Milliseconds since the agent has applied its last revision, or one of the suspect checks has succeeded. */
  revisionAge: readAge,
  /** For how many milliseconds a change of data has waited for a template. Undefined without templates. */
  templateLag: readAge,
})
export type DeploymentReport = Decoded<typeof deploymentReport>

/** Bounds the report of another agent. A report without findings counts as none, so that it is no success. */
export const readDeploymentReport = ifValid(deploymentReport)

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

/** The entry of the change log for a revision that has started to run. It lists no service, since it changes none. */
export const revisionChange = (Node: string, { directory, running }: DirectoryRevision): Change => ({
  Kind: 'node',
  Action: 'deployed',
  Node,
  Services: [],
  Detail: `revision ${running} in ${directory}`,
})
