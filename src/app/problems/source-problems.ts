import type { AgentApi } from '../../agent/index.js'
import { diagnosticText } from '../../config/index.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import type { ProblemSource } from './problem-list.js'
import { readAll } from '../../model/acl/read-permissions.js'

/** An unreachable container engine, and containers whose labels have errors or warnings. */
export const sourceProblems =
  (agent: Pick<AgentApi, 'sources'>): ProblemSource =>
  ({ authorizer }) =>
    agent.sources().flatMap(({ name, endpoint, failure, services, diagnostics }) => {
      // Diagnostics quote labels, which may belong to any service.
      const readsAll = authorizer.allowsAll('service', 'read')
      const containers = diagnostics.map((diagnostic): Problem => ({
        code: diagnostic.severity === 'error' ? 'source-error' : 'source-warning',
        subject: readsAll ? (diagnostic.at?.file ?? name) : name,
        cause: readsAll ? diagnosticText(diagnostic) : 'the details require service:read on all services',
        remedy: 'correct the labels of the container, and create it again',
        visibility: () => ({ requires: [readAll('service')], otherwise: name }),
      }))
      if (failure === undefined) return containers
      const engine: Problem = {
        code: 'source-unreachable',
        subject: endpoint,
        cause: `the engine at ${endpoint} is unreachable since ${new Date(failure.since).toISOString()}, leaving ${count(services, 'service')} as last seen: ${failure.reason}`,
        remedy: failure.isDenied
          ? "add the agent's user to the group of the socket, and restart the agent"
          : 'start the engine, or correct sources.docker.host',
        since: failure.since,
      }
      return [engine, ...containers]
    })
