import { MusterError } from '../../../lib/errors.js'
import { parseBool } from '../../../lib/text/parse-bool.js'
import { listAtMost } from '../../../lib/text/list-at-most.js'
import { string } from '../../../lib/json/decoders.js'
import type { KeyringPoolJson } from '../../../model/api/operator.js'
import { decodeBody, struct } from '../../request/decode.js'
import type { KeyringOperator } from '../../../cluster/index.js'
import { empty, json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { warningHeader } from '../../middleware/registration-warnings.js'
import type { ParameterDocs } from '../../parameters.js'
import type { RequestQuery } from '../../request/query.js'
import type { RequestRequirement } from '../../access/requirements.js'
import type { Operation, Route } from '../../route.js'
import { badParameter } from '../../request/bad-parameter.js'

const keyringRead: RequestRequirement = {
  resource: 'keyring',
  access: 'read',
  denial: { message: 'Reading keyring denied by ACLs', status: 500 },
}
const keyringWrite: RequestRequirement = {
  resource: 'keyring',
  access: 'write',
  denial: { message: 'Modifying keyring denied due to ACLs', status: 500 },
}

const relayFactor: ParameterDocs = {
  'relay-factor': 'Accepts 0 to 5 but has no effect, since responses are never relayed.',
}

const details = { install: 'installed a key', use: 'changed the primary key', remove: 'removed a key' }

/** `/v1/operator/keyring`: the keys that agents use to authenticate and encrypt their traffic. */
export const operatorKeyringRoutes = (deps: RouteDeps): readonly Route[] => {
  const changing = (change: 'install' | 'use' | 'remove', summary: string): Operation => ({
    summary,
    parameters: relayFactor,
    body: '`Key`: the key.',
    requires: keyringWrite,
    filtersBy: 'nothing',
    handler: async ({ query, body: bytes, cause }) => {
      checkRelayFactor(query)
      if (isLocalOnly(query))
        throw badRequest('Invalid use of local-only: local-only can only be set for list requests')
      const { Key: key = '' } = decodeBody(bytes, body)
      const offline = await keyringsOf(deps)
        .change(change, key)
        .catch((error: unknown) => {
          deps.changeLog?.record(
            { Kind: 'keyring', Action: 'failed', Detail: `${details[change]} on some agents at most` },
            cause(),
          )
          throw error
        })
      deps.changeLog?.record({ Kind: 'keyring', Action: 'updated', Detail: details[change] }, cause())
      return empty(200, warningHeader(offlineWarnings(change, offline)))
    },
  })
  return [
    {
      path: '/v1/operator/keyring',
      accepts: 'forwarded',
      GET: {
        summary: 'List encryption keys',
        parameters: { 'local-only': 'Query only the local datacenter.', ...relayFactor },
        requires: keyringRead,
        filtersBy: 'nothing',
        handler: ({ query }) => list(deps, query),
      },
      POST: changing('install', 'Install a key on all agents'),
      PUT: changing('use', 'Change the primary key'),
      DELETE: changing('remove', 'Remove a key from all agents'),
    },
  ]
}

const lockedOut =
  'If they lack the new key, they are rejected when they return: delete their serf/local.keyring, and set "encrypt" to the new key, or to its join key on a client agent'
const offlineAdvice = {
  install: 'Start them and install the key again before you use it, or they will be locked out',
  use: lockedOut,
  remove: lockedOut,
}

/** The offline agents that a warning names. */
const maxNames = 20

function offlineWarnings(change: keyof typeof details, offline: readonly string[]): readonly string[] {
  if (offline.length === 0) return []
  const names = listAtMost(offline.toSorted(), maxNames)
  return [`these agents are offline, and have missed this change: ${names}. ${offlineAdvice[change]}`]
}

async function list(deps: RouteDeps, query: RequestQuery): Promise<ApiResponse> {
  checkRelayFactor(query)
  const localOnly = isLocalOnly(query)
  const pools = await keyringsOf(deps).list(localOnly)
  return json(
    pools.map(({ wan, datacenter, keys, primaryKeys, agents }): KeyringPoolJson => ({
      WAN: wan,
      Datacenter: datacenter,
      Segment: '',
      Keys: keys,
      PrimaryKeys: primaryKeys,
      NumNodes: agents,
    })),
  )
}

const body = struct({ Key: string })

function keyringsOf({ keyrings }: RouteDeps): KeyringOperator {
  if (keyrings !== undefined) return keyrings
  throw new MusterError('KEYRING_EMPTY', 'Keyring is empty (encryption not enabled)', {
    hint: 'first set the same "encrypt" key on all agents; "muster keygen" generates one',
  })
}

function isLocalOnly(query: RequestQuery): boolean {
  const text = query.first('local-only')
  const localOnly = text === '' ? false : parseBool(text)
  if (localOnly === undefined)
    throw badRequest(`Error parsing local-only: strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`)
  return localOnly
}

function checkRelayFactor(query: RequestQuery): void {
  const text = query.first('relay-factor')
  if (text === '') return
  if (!/^[+-]?\d+$/.test(text))
    throw badRequest(`Error parsing relay factor: strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`)
  if (Number(text) < 0 || Number(text) > 5)
    throw badRequest('Invalid relay-factor: Relay factor must be in range: [0, 5]')
}

const badRequest = (message: string): MusterError => badParameter(`Bad request: ${message}`)
