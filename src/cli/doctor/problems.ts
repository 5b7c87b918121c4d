import type { AgentResponse } from '../../api-client/types.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { printable } from '../../lib/text/printable.js'
import { localCredentialRoute } from '../../model/acl/local-credential.js'
import type { AgentProblemJson } from '../../model/api/agent.js'
import type { ApiClient } from '../api/client.js'
import { examineSources } from './sources.js'
import { examineSync } from './sync.js'
import { topicOf } from './topics.js'
import type { DoctorResult } from './types.js'
import { examineAgentUnit } from './units.js'

/** An agent without a working cluster cannot resolve the tokens of the catalog. */
const unresolvedToken = (body: string): DoctorResult => ({
  topic: 'agent',
  state: 'warning',
  message: `it cannot list its problems: ${printable(body.trim())}`,
  remedy:
    "with ACLs, run this command as root on the agent's machine without a token, or pass the agent's acl.tokens.agent_recovery token",
})

/** An agent that was started on a failing disk has no local credential, so even root cannot read its problems. */
async function examineCredential(client: ApiClient): Promise<readonly DoctorResult[]> {
  const { body } = await client.request('GET', localCredentialRoute)
  const { File: file, WriteError: error } = fieldsOf(tryParseJson(body))
  if (typeof file !== 'string' || typeof error !== 'string') return []
  const message = printable(`the agent cannot write ${file}: ${error}`)
  return [{ topic: 'disk', state: 'bad', message, remedy: 'free up space on that disk, or make it writable' }]
}

/** Without a leader, the agent may wait for one before it resolves a token. */
const savedTokenTimeoutMs = 5000

/**
 * The token that `muster init` saved sees more than the local credential, such as the IDs of tokens. The credential
 * still works if that token was deleted or cannot be resolved.
 */
async function requestProblems(client: ApiClient): Promise<AgentResponse> {
  const path = '/v1/agent/problems'
  const response = await client
    .preferringSavedToken()
    ?.request('GET', path, {}, undefined, AbortSignal.timeout(savedTokenTimeoutMs))
    .catch(() => undefined)
  return response?.status === 200 ? response : client.request('GET', path)
}

/** The servers deny every entry of an agent that is not enrolled, and the fixes for single entries do not work. */
function summarizeDenials(problems: readonly AgentProblemJson[]): readonly AgentProblemJson[] {
  const isDenial = ({ Code }: AgentProblemJson): boolean => Code === 'sync-denied' || Code === 'sync-node-denied'
  const first = problems.find(isDenial)
  if (first === undefined || !problems.some(({ Code }) => Code === 'not-enrolled')) return problems
  const summary = {
    ...first,
    Subject: '',
    Cause: 'the entries of this agent are not synced to the catalog',
    Remedy: 'fix the problem not-enrolled first',
  }
  return [...problems.filter(one => !isDenial(one)), summary]
}

/** Reports the agent's own list of problems. */
export async function examineProblems(client: ApiClient): Promise<readonly DoctorResult[]> {
  const { status, body } = await requestProblems(client)
  const problems = status === 200 ? tryParseJson(body) : undefined
  const sources = await examineSources(client)
  // Consul has no list, and a token without agent:read sees only denied syncs.
  if (!Array.isArray(problems)) {
    const isLocal = ['127.0.0.1', '::1', 'localhost'].includes(client.host)
    const isRejected = status === 403 || status >= 500
    const unit = isLocal && isRejected ? await examineAgentUnit() : []
    const disk = isRejected ? await examineCredential(client) : []
    if (status >= 500) return [unresolvedToken(body), ...unit, ...disk, ...sources]
    return [...unit, ...disk, ...(await examineSync(client)), ...sources]
  }
  return [
    ...sources.filter(({ state }) => state === 'good'),
    ...summarizeDenials(problems as readonly AgentProblemJson[]).map(
      ({ Code: code, Severity, Subject, Cause, Remedy }): DoctorResult => {
        const message = printable(
          Cause.includes(` ${Subject} `) || Cause.startsWith(Subject) ? Cause : `${Subject}: ${Cause}`,
        )
        const state = Severity === 'error' ? 'bad' : 'warning'
        return { topic: topicOf(code), state, message, remedy: printable(Remedy), code: printable(code) }
      },
    ),
  ].sort((a, b) => a.topic.localeCompare(b.topic))
}
