import { isAheadOfCatalog, type Agent } from '../../agent/index.js'
import type { HttpServer } from '../../http/index.js'
import type { AgentTokens } from '../acl/agent-tokens.js'

type LocalApi = Pick<HttpServer, 'get' | 'put'>

/** Wraps the local HTTP API for remote exec jobs. Requests use the agent token, since a job carries none. */
export function withAgentToken(api: LocalApi, tokens: Pick<AgentTokens, 'agent'>): LocalApi {
  return {
    get: (path, signal) => api.get(withToken(path, tokens.agent), signal),
    put: (path, body, signal) => api.put(withToken(path, tokens.agent), body, signal),
  }
}

/** Adds a token to an in-process request, unless it is ''. */
export const withToken = (path: string, token: string): string =>
  token === '' ? path : `${path}${path.includes('?') ? '&' : '?'}token=${encodeURIComponent(token)}`

/**
 * A default read fails without a leader, so a template or watch would retain an own instance that has failed. While the
 * agent cannot sync, they therefore read the health in this datacenter from the agent's own copy.
 */
export function withOwnHealth(path: string, agent: Pick<Agent, 'syncLagMs'>): string {
  if (!isAheadOfCatalog(agent) || !path.startsWith('/v1/health/') || /[?&](?:dc|near)=/.test(path)) return path
  return `${path}${path.includes('?') ? '&' : '?'}stale`
}
