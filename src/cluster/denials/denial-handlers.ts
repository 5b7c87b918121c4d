import type { DenialTracker } from '../../acl/policy/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import type { RpcRequirements, RpcServer } from '../rpc/index.js'
import { readDenials, denialMethods, encodeDenials } from './denial-messages.js'

/**
 * A report counts only for the token that sends it. This is safe because its holder could cause the same denials here.
 */
const reportAccess: RpcRequirements = {
  from: 'agents',
  needs: { decidedInside: 'only denials of the calling token are accepted' },
  shows: 'nothing secret',
}
const listAccess: RpcRequirements = {
  from: 'servers',
  needs: { resource: 'acl', access: 'read' },
  shows: 'nothing secret',
}

/** Registers the RPCs that receive denials from client agents and list them for other servers. */
export function registerDenialHandlers(server: RpcServer, denials: DenialTracker, clock: Clock): void {
  server.handle(denialMethods.report, reportAccess, async (body, { who }) => {
    const { token } = await who()
    const refused = readDenials(body, clock.now())
    if (token !== undefined) denials.learn(token.accessor, refused)
    return {}
  })
  server.handle(denialMethods.list, listAccess, body => {
    const { accessor: wanted } = fieldsOf(body)
    const holders = [...denials.recent()]
      .filter(([accessor]) => wanted === undefined || accessor === wanted)
      .map(([accessor, refused]) => ({ accessor, refused: encodeDenials(refused, clock.now()) }))
    return Promise.resolve({ holders })
  })
}
