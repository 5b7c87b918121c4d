import type { DenialTracker } from '../../policy/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import type { RpcRequirements, RpcServer } from '../rpc/index.js'
import { readDenials, denialMethods, encodeDenials } from './denial-messages.js'

/*
 * A denial records that a request was rejected because its ACL token lacked a permission. Servers collect denials so
 * that an operator can see what a token is missing. On the wire, `holders` are tokens and `refused` their denials.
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
  server.handle(denialMethods.report, reportAccess, async (body, { authorize }) => {
    const { token } = await authorize()
    const reported = readDenials(body, clock.now())
    if (token !== undefined) denials.addReported(token.accessor, reported)
    return {}
  })
  server.handle(denialMethods.list, listAccess, body => {
    const { accessor: requested } = fieldsOf(body)
    const holders = [...denials.recent()]
      .filter(([accessor]) => requested === undefined || accessor === requested)
      .map(([accessor, records]) => ({ accessor, refused: encodeDenials(records, clock.now()) }))
    return Promise.resolve({ holders })
  })
}
