import { count } from '../../lib/text/count.js'
import { anonymousAccessor } from '../../model/acl/access.js'
import type { ChangeJson } from '../../model/api/changes.js'
import type { ChangeActor, ChangeEntry } from '../../model/changes.js'

/** Adds the texts that the CLI and the web UI show. */
export const changeJson = (entry: ChangeEntry): ChangeJson => ({
  ...entry,
  Subject: subjectOf(entry),
  Message: messageOf(entry),
})

function subjectOf({ Kind, Action, Server, Node = '', Service = '', ServiceID, ID = '', Name }: ChangeEntry): string {
  const instance = ServiceID === Service ? Service : `${Service} (${ServiceID ?? ''})`
  const owner = Service === '' ? Node : `${instance} on ${Node}`
  const label = Name === undefined ? ID.slice(0, 8) : JSON.stringify(Name)
  if (Kind === 'check') return Action === 'deregistered' ? `check ${JSON.stringify(ID)} of ${owner}` : owner
  if (Kind === 'node' || Kind === 'service') return owner
  if (Kind === 'maintenance' || Kind === 'enrollment') return `${Kind} of ${owner}`
  if (Kind === 'session') return `session ${label} on ${Node}`
  if (Kind === 'raft') return `Raft member ${Node || label}`
  if (Kind === 'gap') return `log of ${Node || Server}`
  if (Kind === 'token' && Name !== undefined) return `token ${label} (${ID.slice(0, 8)})`
  return `${Kind.replace('-', ' ')} ${Kind === 'snapshot' ? ID : label}`.trim()
}

function messageOf(entry: ChangeEntry): string {
  const { Kind, Action, ID, Name = ID, Detail, Reason, Request, Actor, Since = '', Skipped = 0 } = entry
  const isStatus = Kind === 'check' && Action !== 'deregistered'
  return [
    isStatus ? `check ${JSON.stringify(Name)}${Detail === undefined ? '' : `: ${Detail}`}` : Detail,
    Reason,
    Request === undefined ? undefined : `by ${Actor === undefined ? '' : actorText(Actor)}${Request}`,
    Request !== undefined && entry.ActorHidden ? 'the caller is hidden without acl:read' : undefined,
    Date.parse(Since) > 0 ? `changes since ${Since} may be missing` : undefined,
    entry.Uncertain && 'the write was not confirmed, and may not have been applied',
    entry.Frequent && 'this repeats often, so the next ones are summarized',
    Skipped > 0 ? `after ${count(Skipped, 'more such change')}` : undefined,
  ]
    .filter(part => part !== undefined && part !== '')
    .join('; ')
}

function actorText({ AccessorID: accessor, Description, Address, Agent }: ChangeActor): string {
  const name = Description === undefined ? '' : `${JSON.stringify(Description)} `
  const token =
    accessor === anonymousAccessor ? 'the anonymous token' : `the token ${name}(${accessor?.slice(0, 8) ?? ''})`
  const who = accessor !== undefined ? token : Description === undefined ? 'a client' : `the ${Description}`
  return `${who}${Address === undefined ? '' : ` from ${Address}`}${Agent === undefined ? '' : ` through ${Agent}`}, `
}
