import { agentWrite } from '../../access/agent-requirements.js'
import type { RouteDeps } from '../../deps.js'
import { decodeBody, struct } from '../../request/decode.js'
import { json } from '../../response/api-response.js'
import type { Route } from '../../route.js'
import { list, string } from '../../../lib/json/decoders.js'
import { badParameter } from '../../request/bad-parameter.js'

const body = struct({ Token: string, Addresses: list(string) })
const maxAddresses = 32

export const agentEnrollRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/enroll',
    accepts: 'local',
    whileNotReady: true,
    PUT: {
      summary: 'Join a cluster with a join token',
      details:
        'The agent gets its key and tokens from a server, persists them, and restarts within its process. It responds when it closes its ports for that. `Restarts` is false if it was enrolled already. The status is 503 if no server decided, and the request can then be repeated. An entry of `http_config.block_endpoints` that blocks `/v1/agent/join/` blocks this endpoint too.',
      body: '`Token`: the join token. `Addresses`: servers to try besides those in it.',
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: async request => {
        const { Token = '', Addresses = [] } = decodeBody(request.body, body)
        if (Addresses.length > maxAddresses) throw badParameter(`at most ${maxAddresses} addresses are allowed`)
        const restarts = await deps.enroll(Token, Addresses)
        if (restarts) await deps.portsClosed
        return json({ Restarts: restarts })
      },
    },
  },
]
