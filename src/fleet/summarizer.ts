import type { Clock } from '../lib/async/clock.js'
import { grouped } from '../lib/data/grouped.js'
import { problemSeverities, type Problem, type ReadPermission } from '../lib/problem.js'
import { readAll } from '../model/acl/read-permissions.js'
import { boundedReport, maxReportedProblems, turnGroupOf, type ProblemReport } from './report.js'

const maxSubjectLength = 200
/** Characters of the permissions for one resource in a summary, as JSON; about ten names. */
const maxPermissionsLength = 500

/** Several errors in one file are one problem, and so are several warnings of one kind. */
const keyOf = ({ code, kind, subject, at }: Problem): string =>
  code === 'config-error'
    ? `${code} ${at?.file ?? subject}`
    : code === 'config-warning'
      ? `${code} ${kind ?? ''} ${at?.file ?? subject}`
      : `${code} ${subject}`

/** Builds an agent's problem reports. It remembers when it first saw each problem, since few have a time. */
export class ProblemSummarizer {
  /** Monotonic. */
  #firstSeen: ReadonlyMap<string, number> = new Map()

  /**
   * @param all errors first
   * @param mask removes secrets from a text
   */
  summarize(all: readonly Problem[], mask: (text: string) => string, clock: Clock): ProblemReport {
    const now = clock.now()
    const monotonic = clock.monotonic()
    const byKey = grouped(all, keyOf)
    this.#firstSeen = new Map([...byKey.keys()].map(key => [key, this.#firstSeen.get(key) ?? monotonic]))
    const distinct = [...byKey.values()].flatMap(equal => equal.slice(0, 1))
    // The codes take turns, so that many problems of one kind do not hide another kind.
    const ordered = [...grouped(distinct, turnGroupOf).values()]
      .flatMap(problems => problems.map((problem, turn) => ({ problem, turn })))
      .sort((a, b) => a.turn - b.turn)
    const summaries = ordered.slice(0, maxReportedProblems).map(({ problem }) => {
      const { code, since = now } = problem
      // `since` is too late if the clock was set back.
      const age = Math.max(now - since, monotonic - (this.#firstSeen.get(keyOf(problem)) ?? monotonic))
      const { requires = [], otherwise } = problem.visibility?.() ?? {}
      const subject = mask(problem.subject)
      return {
        code,
        kind: problem.kind,
        isError: problemSeverities[code] === 'error',
        // The end of a path is what identifies it.
        subject: subject.length > maxSubjectLength ? `...${subject.slice(-maxSubjectLength)}` : subject,
        age: Math.round(age),
        requires: compacted(requires, mask),
        otherwise,
      }
    })
    return boundedReport(summaries, ordered.length > summaries.length)
  }
}

/** Replaces the names of a resource by the permission for all names, if they are too many or contain a secret. */
function compacted(permissions: readonly ReadPermission[], mask: (text: string) => string): readonly ReadPermission[] {
  const distinct = new Map(permissions.map(one => [JSON.stringify(one), one])).values()
  return [...grouped(distinct, ({ resource }) => resource)].flatMap(([resource, list]) =>
    JSON.stringify(list).length > maxPermissionsLength || list.some(({ name }) => mask(name) !== name)
      ? readAll(resource)
      : list,
  )
}
