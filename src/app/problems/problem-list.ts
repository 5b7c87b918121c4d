import type { Caller } from '../../model/acl/access.js'
import { unrestrictedCaller } from '../../policy/index.js'
import { problemSeverities, type Problem, type ProblemCode } from '../../lib/problem.js'
import { maskMessage, noSecrets, type SecretMask } from '../../lib/text/secret-values.js'
import type { Metrics } from '../../lib/telemetry/index.js'
import {
  affectsFiles,
  mayBeEarlierFailure,
  ProblemSummarizer,
  type DeploymentReport,
  type ProblemReport,
} from '../../fleet/index.js'
import type { Clock } from '../../lib/async/clock.js'

/**
 * Returns the current problems of one component that the caller may see. Computes them from state, so that none
 * outlives its cause.
 * @param scope with `files`, a source that is expensive may leave out the problems that do not affect the files
 */
export type ProblemSource = (caller: Caller, scope?: 'files') => readonly Problem[]

/** Like {@link ProblemSource}, but leaves out what `others` report already. Its problems do not affect the files. */
export type FurtherProblemSource = (caller: Caller, others: readonly Problem[]) => readonly Problem[]

/** The agent's current problems, as shown by the API, `doctor`, the web UI, the metric and systemd's status line. */
export class ProblemList {
  /** Set once the agent exists. Its result is sent with the problems. */
  deploymentReport: (() => DeploymentReport) | undefined
  readonly #sources: ProblemSource[] = []
  readonly #furtherSources: FurtherProblemSource[] = []
  readonly #summarizer = new ProblemSummarizer()
  readonly #secrets: SecretMask

  constructor(metrics: Metrics, secrets = noSecrets) {
    this.#secrets = secrets
    metrics.gauges('problems', 'Current problems of this agent; "muster doctor" gives their causes and remedies', {
      label: 'code',
      derived: { label: 'severity', of: code => problemSeverities[code as ProblemCode] },
      read: () => Object.fromEntries(this.#counts()),
    })
  }

  add(...sources: readonly ProblemSource[]): void {
    this.#sources.push(...sources)
  }

  addFurther(source: FurtherProblemSource): void {
    this.#furtherSources.push(source)
  }

  /** Errors come first. */
  of(caller: Caller): readonly Problem[] {
    const mask = (text: string): string => maskMessage(text, this.#secrets)
    return this.#unmasked(caller).map(problem => {
      const { subject, cause, remedy } = problem
      return { ...problem, subject: mask(subject), cause: mask(cause), remedy: mask(remedy) }
    })
  }

  #unmasked(caller: Caller, scope?: 'files'): readonly Problem[] {
    const rank = ({ code }: Problem): number => Number(problemSeverities[code] !== 'error')
    const found = this.#sources.flatMap(source => source(caller, scope))
    const further = scope === 'files' ? [] : this.#furtherSources.flatMap(source => source(caller, found))
    return [...found, ...further].sort((a, b) => rank(a) - rank(b))
  }

  /** The summaries for the servers. Undefined if a source fails, which must not stop the heartbeats. */
  report(clock: Clock): ProblemReport | undefined {
    try {
      const mask = (text: string): string => maskMessage(text, this.#secrets)
      // `no-servers` is omitted, because it is no longer true once a server receives this report.
      const problems = this.#unmasked(unrestrictedCaller).filter(({ code }) => code !== 'no-servers')
      return { ...this.#summarizer.summarize(problems, mask, clock), deployment: this.deploymentReport?.() }
    } catch {
      return undefined
    }
  }

  /** Identifies the problems that prevent a revision from running. Undefined if a source fails. */
  ofFiles(): readonly string[] | undefined {
    try {
      return this.#unmasked(unrestrictedCaller, 'files').flatMap(({ code, kind, subject }) =>
        affectsFiles(code, kind) && !mayBeEarlierFailure(kind) ? `${code} ${subject}` : [],
      )
    } catch {
      return undefined
    }
  }

  /** One line that names only codes, since every local user can read it. '' without problems. */
  summary(): string {
    return [...this.#counts()].map(([code, count]) => (count === 1 ? code : `${code} (${count})`)).join(', ')
  }

  #counts(): ReadonlyMap<ProblemCode, number> {
    const counts = new Map<ProblemCode, number>()
    for (const { code } of this.#unmasked(unrestrictedCaller)) counts.set(code, (counts.get(code) ?? 0) + 1)
    return counts
  }
}
