import { exposedKinds } from '../protection.js'
import { toleratedLagMs } from '../pacing.js'
import type { ConflictReason } from '../export/plan.js'
import type { ExportResult } from '../export/exporter.js'
import { grouped } from '../../lib/data/grouped.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import type { Problem, ProblemCode } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import type { Caller } from '../../model/acl/access.js'
import { countWithNames } from '../../lib/text/count-with-names.js'
import { meansPermissionDenied } from '../../model/api/error-texts.js'

export interface ExportState {
  /** Of Consul. */
  readonly address: string
  readonly error: unknown
  readonly result: ExportResult | undefined
  readonly lagMs: number
}

type Finding = readonly [code: ProblemCode, cause: string, remedy: string]

const writeHint =
  'mirror.token must exist in Consul and have write access to all nodes and services; after changing the setting, restart the server'
const removeCopies = '"muster mirror remove-copies'

const conflictTexts: Readonly<Record<ConflictReason, readonly [string, string]>> = {
  agent: ['a Consul agent', 'stop one of the two agents on each of those machines'],
  cluster: [
    'a copy from another muster cluster',
    `if that cluster is gone, run ${removeCopies} -cluster-id=ID" with the node's muster-cluster-id`,
  ],
  registered: ['a node that was registered without an agent', 'deregister it in Consul, or rename the machine'],
}

export function exportProblems(state: ExportState, { authorizer }: Caller): readonly Problem[] {
  const { address, error, result, lagMs } = state
  const nodes = (names: readonly string[]): string =>
    countWithNames(names, 'node', name => authorizer.allows('node', 'read', name))
  const isLate = lagMs >= toleratedLagMs
  const findings = [
    ...(error === undefined ? [] : [failure(error)]),
    ...(result === undefined ? [] : [...denials(result, nodes), ...exposures(result)]),
    ...(result !== undefined && isLate ? unresolved(result, nodes) : []),
  ]
  if (findings.length === 0 && isLate)
    findings.push([
      'export-failing',
      `the export is ${Math.round(lagMs / 1000)} s behind`,
      'check that Consul responds',
    ])
  return findings.map(([code, cause, remedy]) => ({ code, subject: address, cause, remedy }))
}

export const stoppedExportProblems = (address: string, copies: number): readonly Problem[] =>
  copies === 0
    ? []
    : [
        {
          code: 'export-stopped',
          subject: address,
          cause: `Consul has ${count(copies, 'node')} of this cluster, which nothing updates`,
          remedy: `set mirror.export on all servers, or run ${removeCopies}"`,
        },
      ]

function failure(error: unknown): Finding {
  const hint = error instanceof MusterError ? error.hint : undefined
  const remedy =
    errorCode(error) === 'MIRROR_UNREACHABLE'
      ? 'the copies in Consul stay as they are until it responds again'
      : error instanceof MusterError && error.status === 403
        ? writeHint
        : (hint ?? 'the leader keeps trying')
  return ['export-failing', errorMessage(error), remedy]
}

type DescribeNodes = (names: readonly string[]) => string

function* denials({ rejections, diverging, pruneError }: ExportResult, nodes: DescribeNodes): Iterable<Finding> {
  if (rejections.length > 0) {
    const isDenied = rejections.some(({ reason }) => meansPermissionDenied(reason))
    const cause = `Consul ${isDenied ? 'denies' : 'rejects'} changes to ${nodes([...new Set(rejections.map(one => one.node))])}`
    yield ['export-failing', cause, isDenied ? writeHint : "the log has Consul's reason"]
  }
  if (diverging.length > 0)
    yield [
      'export-failing',
      `the copies of ${nodes(diverging)} differ again after each write, so they are written less often`,
      'stop any other program that changes these nodes in Consul, and avoid IDs that differ only in case; this problem ends a minute after the last write',
    ]
  if (pruneError !== undefined)
    yield [
      'export-failing',
      'Consul does not prune the members that have moved, so its leader removes their copies every minute',
      'give mirror.token operator = "write"',
    ]
}

function* exposures({ withheld, exposed }: ExportResult): Iterable<Finding> {
  const remedy =
    'give the anonymous token the same access in both clusters, or set mirror.allow_unprotected and restart'
  const cause = 'that this cluster serves only with a token'
  if (withheld.length > 0)
    yield [
      'export-unprotected',
      `${exposedKinds(withheld)} ${cause} are not exported: Consul would serve them to anyone`,
      remedy,
    ]
  if (exposed.length > 0)
    yield ['export-unprotected', `Consul serves exported ${exposedKinds(exposed)} ${cause} to anyone`, remedy]
}

function* unresolved({ conflicts, held }: ExportResult, nodes: DescribeNodes): Iterable<Finding> {
  for (const [reason, group] of grouped(conflicts, conflict => conflict.reason)) {
    const [owner, remedy] = conflictTexts[reason]
    yield [
      'export-conflict',
      `${nodes(group.map(one => one.name))} cannot be exported: in Consul, ${owner} has the name`,
      remedy,
    ]
  }
  if (held.length > 0)
    yield [
      'export-held',
      `Consul has passing copies of ${nodes(held)} that this cluster does not know, as after a loss of its data`,
      `start their agents, or if those machines are gone, run ${removeCopies} -stale"`,
    ]
}
