import { randomUUID } from 'node:crypto'
import { rm } from 'node:fs/promises'
import path from 'node:path'
import { bootstrapAcl } from '../../../acl/store/index.js'
import { readSmallFileBytes } from '../../../lib/fs/small-files.js'
import { decodeText } from '../../../lib/text/decode-text.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { readBootstrapSecret } from '../../request/acl-bodies.js'
import type { Route } from '../../route.js'
import { aclEndpoint, type AclCall } from './endpoint.js'
import { writeToken } from './objects.js'

/** The file in the data directory that allows bootstrapping again. */
const resetFileName = 'acl-bootstrap-reset'

/** `/v1/acl/bootstrap`. */
export const aclBootstrapRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/bootstrap',
    accepts: 'forwarded',
    PUT: {
      summary: 'Create the bootstrap token',
      body: '`BootstrapSecret`, to choose the secret yourself.',
      ...aclEndpoint(deps, 'nothing', call => bootstrap(deps, call), 'primary'),
    },
  },
]

async function bootstrap({ catalog, clock, settings }: RouteDeps, { request }: AclCall): Promise<ApiResponse> {
  const secret = readBootstrapSecret(request.body)
  const { dataDir } = settings()
  const resetFile = dataDir === '' ? undefined : path.join(dataDir, resetFileName)
  const written = resetFile === undefined ? undefined : readSmallFileBytes(resetFile)
  const ids = { accessor: randomUUID(), secret: secret === '' ? randomUUID() : secret }
  const token = await writeToken(catalog, request, bootstrapAcl(ids, clock.now(), resetIndexIn(written)))
  if (resetFile !== undefined && written !== undefined) await rm(resetFile, { force: true })
  return json({ ID: token.SecretID, ...token })
}

/** Parses the reset file. Content that is not a number counts as a wrong index. */
function resetIndexIn(written: Buffer | undefined): number | undefined {
  if (written === undefined) return undefined
  const text = decodeText(written, resetFileName).trim()
  return /^\d{1,15}$/.test(text) ? Number(text) : 0
}
