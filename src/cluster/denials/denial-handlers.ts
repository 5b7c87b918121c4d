import type { DenialTracker } from '../../policy/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { RpcRequirements, RpcServer } from '../rpc/index.js'
import { denialMethods, fromSentDenials, toSentDenials } from './denial-messages.js'

/*
 * A denial records that a request was rejected because its ACL token lacked a permission. Servers collect denials so
 * that an operator can see what a token is missing.
 */

/**
 * A report needs no permission, because it adds denials only to the token that sends it. A forged report gains nothing:
 * the token's owner could cause the same denials with real requests.
 */
const reportAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'only denials of the calling token are accepted' },
  filtersBy: 'nothing',
}
const listAccess: RpcRequirements = {
  from: 'servers',
  requires: { resource: 'acl', access: 'read' },
  filtersBy: 'nothing',
}

/** Registers the RPCs that receive denials from client agents and list them for other servers. */
export function registerDenialHandlers(server: RpcServer, denials: DenialTracker, clock: Clock): void {
  denialMethods.report.handle(server, reportAccess, async (report, { authorize }) => {
    const { token } = await authorize()
    if (token !== undefined) denials.addReported(token.accessor, fromSentDenials(report.denials, clock.now()))
  })
  denialMethods.list.handle(server, listAccess, ({ accessor: requested }) => {
    const holders = [...denials.recent()]
      .filter(([accessor]) => requested === undefined || accessor === requested)
      .map(([accessor, records]) => ({ accessor, denials: toSentDenials(records, clock.now()) }))
    return { holders }
  })
}
