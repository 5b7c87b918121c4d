import type { CheckRunner } from '../../checks/index.js'
import { count } from '../../lib/text/count.js'
import type { ProblemSource } from './problem-list.js'

/** Names no check, so that every caller may see it. */
export const lateCheckProblems =
  (runners: readonly Pick<CheckRunner, 'delays'>[], node: string): ProblemSource =>
  () => {
    const delays = runners.flatMap(runner => runner.delays())
    if (delays.length === 0) return []
    const seconds = Math.round(delays.reduce((a, b) => Math.max(a, b)) / 1000)
    return [
      {
        code: 'checks-late',
        subject: node,
        cause: `${count(delays.length, 'check')} had to wait up to ${seconds} s to run, because too many checks are slow or hang`,
        remedy:
          'repair or remove the targets that do not respond, or give their checks a shorter timeout or a longer interval',
      },
    ]
  }
