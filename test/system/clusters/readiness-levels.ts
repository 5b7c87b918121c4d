import type { ClusterAgent } from '../../support/cluster-agent.js'

/** Returns the HTTP status of each readiness level, and the reason why the agent is not writable. */
export async function readinessLevels(
  agent: ClusterAgent,
): Promise<{ readonly statuses: string; readonly reason: string }> {
  const responses = await Promise.all(
    ['started', 'serving', 'writable'].map(level => agent.api(`/v1/agent/ready?level=${level}`)),
  )
  const { Reason = '' } = (await responses[2]?.json()) as { readonly Reason?: string }
  return { statuses: responses.map(({ status }) => status).join(' '), reason: Reason }
}
