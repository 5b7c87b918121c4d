import type { AgentApi } from '../../agent/index.js'
import { fileAndLine, isAboutBlankFile } from '../../config/index.js'
import { ConfigFilter, diagnosticPermissions, overridePermission, visibleOverrides } from '../../http/index.js'
import type { Problem } from '../../lib/problem.js'
import { orNone } from '../../lib/text/or-none.js'
import type { ProblemSource } from './problem-list.js'

const formatValue = (value: unknown): string => (orNone(value) === value ? JSON.stringify(value) : 'none')

/**
 * The diagnostics of the last reload, and the settings that wait for a restart.
 * @param usesConfiguredKey whether the agent already uses the key in `encrypt`, as it does after a key rotation
 * @param keyRemedy returns what to do if a restart would reject that key
 */
export const configProblems =
  (agent: AgentApi, usesConfiguredKey: () => boolean, keyRemedy?: () => string | undefined): ProblemSource =>
  caller => {
    const { lastReload } = agent
    if (lastReload.diagnostics.length + lastReload.needsRestart.length === 0) return []
    const { diagnostics, needsRestart, files } = new ConfigFilter(caller, agent).reload(lastReload)
    // A diagnostic may be about a directory, which has no lines.
    const paths = new Set(files.map(({ path }) => path))
    const retained = new Set(files.flatMap(({ path, state }) => (state === 'last-good' ? path : [])))
    const inFiles = diagnostics
      .filter(({ code }) => code !== 'certificate-expiry')
      .map((diagnostic): Problem => {
        const { code, severity, at, message, hint, since } = diagnostic
        return {
          code: severity === 'error' ? 'config-error' : 'config-warning',
          subject: at === undefined ? 'the configuration' : paths.has(at.file) ? `${at.file}:${at.line}` : at.file,
          cause: message,
          kind: isAboutBlankFile(code) && retained.has(at?.file ?? '') ? 'emptied-file' : code,
          remedy: hint ?? 'correct the file; "muster validate" shows the line',
          since,
          at,
          visibility: () => ({
            requires: diagnosticPermissions(diagnostic, files, agent),
            otherwise: 'the configuration',
          }),
        }
      })
    const pending = needsRestart.filter(({ key }) => key !== 'encrypt' || !usesConfiguredKey())
    const waiting = pending.map(({ key, running, written, since }): Problem => ({
      code: 'restart-required',
      subject: key,
      cause: `running with ${formatValue(running)}, but the file specifies ${formatValue(written)}`,
      remedy: (key === 'encrypt' ? keyRemedy?.() : undefined) ?? 'restart the agent to apply it',
      since,
    }))
    return [...inFiles, ...waiting]
  }

/** Maximum overrides that are reported as separate problems. One more problem counts the rest. */
const maxOverrides = 50

/** The services and checks that differ from their files. */
export const overrideProblems =
  (agent: Pick<AgentApi, 'overrides' | 'settings'>): ProblemSource =>
  caller => {
    const overrides = visibleOverrides(agent, caller)
    const visibilityOf = (start: number, end?: number) => () => ({
      requires: overrides.slice(start, end).map(one => overridePermission(one, agent.settings.nodeName)),
    })
    const problems = overrides.slice(0, maxOverrides).map(({ kind, id, action, at, since }, index): Problem => ({
      code: 'config-overridden',
      subject: `${kind} ${JSON.stringify(id)}`,
      cause: `it is declared at ${fileAndLine(at)}, but is overridden: a client ${action} it through the API at ${new Date(since).toISOString()}`,
      remedy:
        '"muster reload" restores it; to reject such requests, remove reject_api_overrides: false from the settings',
      since,
      at,
      visibility: visibilityOf(index, index + 1),
    }))
    if (overrides.length <= maxOverrides) return problems
    const rest: Problem = {
      code: 'config-overridden',
      subject: 'configuration',
      cause: `${overrides.length - maxOverrides} more services and checks are overridden; /v1/agent/overrides lists them`,
      remedy: '"muster reload" restores all of them',
      visibility: visibilityOf(0),
    }
    return [...problems, rest]
  }
