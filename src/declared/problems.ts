// Words the failures of declared objects for a caller.
import type { Diagnostic } from '../config/index.js'
import { problemSeverities, type Problem } from '../lib/problem.js'
import type { Caller } from '../model/acl/access.js'
import type { FirstDifference } from './conflict-tracker.js'
import type { DeclaredKind, Failure } from './kind.js'
import type { Reconciler } from './reconciler.js'

/** Maximum failures that are reported for each kind. */
const maxFailures = 100

/** The holder of the local credential can read the files that declare the object. */
export const mayRead = (caller: Caller, { resource }: Pick<DeclaredKind, 'resource'>, name: string): boolean =>
  caller.local !== undefined || caller.authorizer.allows(resource, 'read', resource === 'acl' ? '' : name)

export function problemsOf(
  reconciler: Reconciler,
  failures: readonly Failure[],
  caller: Caller,
  conflictReportDelayMs?: number,
): readonly Problem[] {
  const { kind } = reconciler
  const conflict = reconciler.conflict(conflictReportDelayMs)
  const problems = failureProblems(kind, failures, caller)
  if (conflict === undefined) return problems
  const { first, cause, ...rest } = conflict
  const detail = first !== undefined && mayRead(caller, kind, first.name) ? differenceText(first) : ''
  return [...problems, { code: 'declared-conflict', subject: kind.section, cause: cause + detail, ...rest }]
}

function differenceText({ kind, name, location, server }: FirstDifference): string {
  const where = server === undefined ? location : `${location} on ${server}`
  return `; the first difference is the ${kind.replace('-', ' ')} ${JSON.stringify(name)} at ${where}`
}

export function failureProblems(
  { section, noun, resource }: DeclaredKind,
  failures: readonly Failure[],
  caller: Caller,
): readonly Problem[] {
  return distinct(failures)
    .slice(0, maxFailures)
    .map(({ code, kind, name, location, cause, remedy }): Problem => {
      if (!mayRead(caller, { resource }, name)) {
        const hint = `use a token with ${resource}:read to see why`
        const what = code === 'declared-orphaned' ? 'is no longer declared' : 'does not match its config file'
        return { code, subject: section, cause: `${noun} ${what}`, remedy: hint }
      }
      const [, file, line] = /^(.+):(\d+)$/s.exec(location) ?? []
      const at = file === undefined ? undefined : { file, line: Number(line) }
      return {
        code,
        subject: location,
        cause: `the ${kind.replace('-', ' ')} ${JSON.stringify(name)}: ${cause}`,
        remedy,
        at,
        visibility: () => ({ requires: [{ resource, name }], otherwise: section }),
      }
    })
}

/** Drops repetitions, and `acl-unapplied` for an object whose cause is known. */
function distinct(failures: readonly Failure[]): readonly Failure[] {
  const idOf = ({ code, kind, name }: Failure): string => `${code} ${kind} ${name}`
  const byId = new Map<string, Failure>()
  for (const failure of failures) if (!byId.has(idOf(failure))) byId.set(idOf(failure), failure)
  const causes = ['declared-rejected', 'declared-conflict'] as const
  return [...byId.values()].filter(
    one => one.code !== 'acl-unapplied' || !causes.some(code => byId.has(idOf({ ...one, code }))),
  )
}

/**
 * Converts problems to the diagnostics of a reload. Problems of ACL objects are only warnings and never fail the
 * reload, because a secret file may be written afterwards.
 */
export const diagnosticsOf = ({ followsLeader }: DeclaredKind, problems: readonly Problem[]): readonly Diagnostic[] =>
  problems.map(({ code, at, cause, remedy }) => ({
    severity: followsLeader === true ? 'warning' : problemSeverities[code],
    code,
    message: cause,
    hint: remedy,
    ...(at !== undefined && { at: { ...at, column: 1 } }),
  }))
