import { errorMessage } from '../../../lib/errors.js'
import { failedWritesIn } from '../../../lib/fs/failed-writes.js'
import { canonicalPath } from '../../../lib/fs/paths.js'
import { localConnectionName, localCredentialProof, localCredentialRoute } from '../../../model/acl/local-credential.js'
import type { RouteDeps } from '../../deps.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { ApiRequest, Route } from '../../route.js'

/** `/v1/agent/local-credential`: lets the CLI find the file, and verify that it talks to this agent directly. */
export const localCredentialRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: localCredentialRoute,
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Locate the local credential',
      details:
        'For the CLI. `File` is the path of the credential, and `Proofs` is a list of strings which show that the agent knows its content, for this connection only. Both are empty without ACLs, without a data directory, and for a caller on another machine. If the agent cannot write the file, `WriteError` gives the reason.',
      parameters: { nonce: 'A random string that the proofs cover.' },
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: request => locate(deps, request),
    },
  },
]

async function locate(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const credential = deps.callers.localCredential
  const connections = connectionNames(deps, request)
  if (credential === undefined || connections.length === 0) return json({ File: '', Proofs: [] })
  // The file may have been deleted, or the disk may have been full at the start.
  await credential.write()
  const nonce = request.query.first('nonce')
  const [failure] = failedWritesIn(credential.path)
  return json({
    File: credential.path,
    Proofs: connections.map(name => localCredentialProof(credential.secret, nonce, name)),
    ...(failure && { WriteError: errorMessage(failure.error) }),
  })
}

const unixPrefix = 'unix://'

/** A connection to a Unix socket does not reveal its path, so it may be any of the agent's. */
function connectionNames({ settings }: RouteDeps, { socket, client }: ApiRequest): readonly string[] {
  if (socket === undefined) return []
  if (client !== undefined) return [localConnectionName(socket) ?? []].flat()
  const { http, https } = settings().addresses
  return [...http, ...https]
    .filter(address => address.startsWith(unixPrefix))
    .map(address => canonicalPath(address.slice(unixPrefix.length)))
}
