import { MusterError } from '../../../lib/errors.js'
import { localConnectionName } from '../../../model/acl/local-credential.js'
import { initRoute } from '../../../model/cluster-init.js'
import { agentWrite } from '../../access/agent-requirements.js'
import type { ClusterInitSteps, RouteDeps } from '../../deps.js'
import { json } from '../../response/api-response.js'
import type { ApiRequest, Route } from '../../route.js'

/** `/v1/agent/init`: the agent's part of `muster init`. */
export const agentInitRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: initRoute,
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Plan a secured cluster',
      details:
        'For `muster init`. Returns the file that it has to write, and whether the agent has it. The status is 409, with the reason, if the agent cannot become the first server.',
      parameters: { bind: 'The address for `bind_addr`.' },
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: async request => json(await initOf(deps, request).plan(request.query.first('bind'))),
    },
    PUT: {
      summary: 'Restart as the first server',
      details: 'Validates the configuration with that file, responds like `GET`, and restarts within the process.',
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: async request => json(await initOf(deps, request).apply()),
    },
  },
]

function initOf({ init }: RouteDeps, { client, socket }: ApiRequest): ClusterInitSteps {
  // The command would write the file on the wrong machine.
  if (client !== undefined && (socket === undefined || localConnectionName(socket) === undefined))
    throw new MusterError('INIT_REJECTED', `the request comes from ${client}, not from the machine of the agent`, {
      status: 409,
      hint: 'run "muster init" there',
    })
  if (init !== undefined) return init
  throw new MusterError('INIT_REJECTED', 'this agent is a client agent', {
    status: 409,
    hint: 'to start a new cluster with it, remove its settings for joining and start it with an empty data_dir',
  })
}
