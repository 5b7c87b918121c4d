import type { Cause, CauseSource } from '../../model/changes.js'

/** What an agent reports about the entries of a sync. A new result of a check has no cause. */
export type EntryCauses = (kind: 'service' | 'check', id: string) => Cause | undefined

/**
 * Attributes the changes of a sync. One that a request to the agent has caused has that request's actor.
 * @param sender the agent's own token and address, and its node if it is not this server
 */
export const syncCause =
  (reportedFor: EntryCauses, sender: Cause): CauseSource =>
  ({ Kind, Action, ID = '', ServiceID = '' }) => {
    const isCheck = Kind === 'check' || Kind === 'maintenance'
    const reported =
      Kind === 'service' ? reportedFor('service', ServiceID) : isCheck ? reportedFor('check', ID) : undefined
    if (reported?.request !== undefined)
      return sender.agent === undefined ? reported : { ...reported, agent: reported.agent ?? sender.agent }
    const isResult = Kind === 'session' || (Kind === 'check' && Action !== 'deregistered')
    return { ...sender, reason: reported?.reason ?? (isResult ? undefined : 'synced by its agent') }
  }
