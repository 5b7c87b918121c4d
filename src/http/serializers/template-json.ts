import type { Caller } from '../../model/acl/access.js'
import type { TemplateJson } from '../../model/api/agent.js'
import type { TemplatePreviewJson } from '../../model/api/config.js'
import type { DataRead, GuardedText, TemplatePreview, TemplateStatus } from '../../model/consumers/templates.js'

function mayRead({ authorizer }: Caller, read: DataRead): boolean {
  if (read.resource === 'unclassified') return authorizer.allows('acl', 'write')
  return read.name === undefined || read.isPrefix === true
    ? authorizer.allowsAll(read.resource, 'read', read.name)
    : authorizer.allows(read.resource, 'read', read.name)
}

/** Returns a function that gives the version of a text that the caller may see. */
export function revealTo(caller: Caller): (guarded: GuardedText) => string {
  // Templates that share a command also share its list, which can be long.
  const decisions = new Map<readonly DataRead[], boolean>()
  return ({ text, redacted, reads }) => {
    const isAllowed = decisions.get(reads) ?? reads.every(read => mayRead(caller, read))
    decisions.set(reads, isAllowed)
    return isAllowed ? text : redacted
  }
}

type Reveal = ReturnType<typeof revealTo>

const timeJson = (at: number): string => new Date(at).toISOString()

/** An entry of `/v1/agent/templates`. */
export function templateJson(status: TemplateStatus, reveal: Reveal): TemplateJson {
  const { lastError: error, lastCommand: command, waitingFor, filtered } = status
  const guarded = [...waitingFor, ...filtered, error?.message, command?.output].filter(one => one !== undefined)
  return {
    Destination: status.destination,
    Source: status.source,
    Origin: status.origin,
    State: status.state,
    LastRender: status.lastRender === undefined ? null : timeJson(status.lastRender),
    LastWrite: status.lastWrite === undefined ? null : timeJson(status.lastWrite),
    LastError: error === undefined ? null : { At: timeJson(error.at), Message: reveal(error.message) },
    WaitingFor: waitingFor.map(reveal),
    FilteredByACLs: filtered.map(reveal),
    CommandPending: status.isCommandPending,
    LastCommand:
      command === undefined
        ? null
        : { At: timeJson(command.at), Error: command.failure, Output: reveal(command.output) },
    Redacted: guarded.some(one => reveal(one) !== one.text),
  }
}

/** An entry of `Templates` in `/v1/agent/plan`. */
export const templatePreviewJson = (
  { destination, origin, diff, problem }: TemplatePreview,
  reveal: Reveal,
): TemplatePreviewJson => ({
  Destination: destination,
  Origin: origin,
  Diff: reveal(diff),
  Error: problem?.isError === true ? reveal(problem.message) : '',
  Warning: problem?.isError === false ? reveal(problem.message) : '',
})
