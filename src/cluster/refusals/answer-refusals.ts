import type { Refusals } from '../../acl/index.js'
import type { Clock } from '../../common/clock.js'
import { fieldsOf } from '../../common/plain-data.js'
import type { CallTerms, RpcServer } from '../../rpc/index.js'
import { readRefusals, refusalMethods, sentRefusals } from './refusal-messages.js'

/**
 * A report counts only for the token that sends it. This is safe because its holder could cause the same denials here.
 */
const byHolder: CallTerms = {
  from: 'agents',
  needs: { decidedInside: 'only denials of the calling token are accepted' },
  shows: 'nothing secret',
}
const byReaders: CallTerms = { from: 'servers', needs: { resource: 'acl', access: 'read' }, shows: 'nothing secret' }

/** Registers the RPCs that receive denials from client agents and list them for other servers. */
export function answerRefusals(server: RpcServer, refusals: Refusals, clock: Clock): void {
  server.handle(refusalMethods.report, byHolder, async (body, { who }) => {
    const { token } = await who()
    const refused = readRefusals(body, clock.now())
    if (token !== undefined) refusals.learn(token.accessor, refused)
    return {}
  })
  server.handle(refusalMethods.list, byReaders, body => {
    const { accessor: wanted } = fieldsOf(body)
    const holders = [...refusals.recent()]
      .filter(([accessor]) => wanted === undefined || accessor === wanted)
      .map(([accessor, refused]) => ({ accessor, refused: sentRefusals(refused, clock.now()) }))
    return Promise.resolve({ holders })
  })
}
