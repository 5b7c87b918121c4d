import { tryParseJson } from '../../lib/data/plain-data.js'
import { printable } from '../../lib/text/printable.js'
import { examineSources } from './sources.js'
import { examineSync } from './sync.js'
import { topicOf } from './topics.js'
import type { AgentContext, DoctorResult } from './types.js'
import { examineAgentUnit } from './units.js'

/** An entry of `/v1/agent/problems`. */
interface ProblemRow {
  readonly Code: string
  readonly Severity: string
  readonly Subject: string
  readonly Cause: string
  readonly Remedy: string
}

/** An agent without a working cluster cannot resolve the tokens of the catalog. */
const unresolvedToken = (body: string): DoctorResult => ({
  topic: 'agent',
  state: 'warning',
  message: `it cannot list its problems: ${printable(body.trim())}`,
  remedy:
    "with ACLs, run this command as root on the agent's machine without a token, or pass the agent's acl.tokens.agent_recovery token",
})

/** Reports the agent's own list of problems. */
export async function examineProblems(context: AgentContext): Promise<readonly DoctorResult[]> {
  if (!context.isReachable) return []
  const { status, body } = await context.client.request('GET', '/v1/agent/problems')
  const problems = status === 200 ? tryParseJson(body) : undefined
  const sources = await examineSources(context)
  // An older agent has no list, and a token without agent:read sees only denied syncs.
  if (!Array.isArray(problems)) {
    const isLocal = ['127.0.0.1', '::1', 'localhost'].includes(context.client.host)
    if (status >= 500) return [unresolvedToken(body), ...(isLocal ? await examineAgentUnit() : []), ...sources]
    return [...(isLocal && status === 403 ? await examineAgentUnit() : []), ...(await examineSync(context)), ...sources]
  }
  return [
    ...sources.filter(({ state }) => state === 'good'),
    ...(problems as readonly ProblemRow[]).map(({ Code: code, Severity, Subject, Cause, Remedy }): DoctorResult => {
      const message = printable(
        Cause.includes(` ${Subject} `) || Cause.startsWith(Subject) ? Cause : `${Subject}: ${Cause}`,
      )
      const state = Severity === 'error' ? 'bad' : 'warning'
      return {
        topic: topicOf(code),
        state,
        message,
        remedy: printable(Remedy),
        code: printable(code),
      }
    }),
  ].sort((a, b) => a.topic.localeCompare(b.topic))
}
