import type { HttpServer } from '../http/index.js'
import type { AgentTokens } from './acl/agent-tokens.js'

type LocalApi = Pick<HttpServer, 'get' | 'put'>

/** Wraps the local HTTP API for remote exec jobs. Requests use the agent token, since a job carries none. */
export function withAgentToken(api: LocalApi, tokens: Pick<AgentTokens, 'agent'>): LocalApi {
  const signed = (path: string): string => {
    const { agent } = tokens
    return agent === '' ? path : `${path}${path.includes('?') ? '&' : '?'}token=${encodeURIComponent(agent)}`
  }
  return {
    get: (path, signal) => api.get(signed(path), signal),
    put: (path, body, signal) => api.put(signed(path), body, signal),
  }
}
