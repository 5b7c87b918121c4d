import type { Test } from 'tap'
import {
  createBindingRule,
  createPolicy,
  createRole,
  createToken,
  initializeAcls,
  putLegacyToken,
  setAuthMethod,
} from '../../../src/acl/store/index.js'
import {
  createQuery,
  createSession,
  fireEvent,
  kvAcquire,
  kvPut,
  register,
  setOrigin,
  updateCoordinates,
  type CatalogCommand,
} from '../../../src/catalog/index.js'
import { startCoordinate } from '../../../src/model/catalog/coordinate.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { checkFromApi, serviceFromApi } from '../../../src/config/index.js'
import {
  addPolicy,
  addToken,
  byName,
  methodRequest,
  now,
  policyData,
  roleRequest,
  ruleRequest,
  tokenRequest,
} from '../../acl/store/requests.js'
import { queryData } from '../../catalog/queries/samples.js'
import { FakeOperator } from '../support/fake-operator.js'
import { serve, type Served } from '../support/serve.js'

const id = (number: number): string => `c0ffee00-0000-4000-8000-${String(number).padStart(12, '0')}`

/** IDs of the entries in a {@link World}. */
export const ids = {
  session: id(1),
  query: id(2),
  unnamedQuery: id(3),
  policy: id(4),
  role: id(5),
  token: id(6),
  bindingRule: id(7),
  legacy: id(8),
  /** Of the node `box`. */
  node: id(9),
  /** Secret of the management token. */
  manager: id(11),
  /** Matches no token. */
  unknown: 'deadbeef-0000-4000-8000-000000000000',
} as const

/**
 * An API with default deny and one entry of each kind. The catalog has node `box` with service `web` (`web-1`), its
 * check `up` and the node check `disk`. The agent, `n1`, has service `api` (`api-1`) with check `beat`, and the node
 * check `ssd`. A session of `box` holds the key `lock`.
 */
export interface World extends Served {
  /** Creates a token with these rules and returns its secret. */
  readonly holder: (rules: string) => Promise<string>
  /** A fingerprint of all state, which a denied request must not change. */
  readonly state: () => string
}

const commands: readonly CatalogCommand<unknown>[] = [
  initializeAcls({ now, initial: { accessor: id(10), secret: ids.manager } }),
  register({
    node: 'box',
    id: ids.node,
    address: '192.0.2.1',
    service: { id: 'web-1', name: 'web', port: 80 },
    checks: [
      { id: 'up', name: 'up', serviceId: 'web-1', status: 'passing' },
      { id: 'disk', name: 'disk', status: 'passing' },
    ],
  }),
  updateCoordinates([{ node: 'box', coordinate: startCoordinate }]),
  kvPut({ key: 'app/key', value: Buffer.from('value'), flags: 0n }),
  kvPut({ key: 'declared/key', value: Buffer.from('value'), flags: 0n }),
  setOrigin('key', 'declared/key', { location: 'conf/kv.json:2' }),
  createSession(
    {
      id: ids.session,
      name: '',
      node: 'box',
      ttl: '',
      behavior: '',
      lockDelay: milliseconds(0),
      nodeChecks: [],
      serviceChecks: [],
      checks: [],
    },
    milliseconds(0),
  ),
  kvAcquire({ key: 'lock', value: Buffer.from(''), flags: 0n }, ids.session),
  createQuery(queryData({ id: ids.query, name: 'geo' })),
  createQuery(queryData({ id: ids.unnamedQuery, session: ids.session })),
  fireEvent({ id: id(12), name: 'deploy', payload: '', nodeFilter: '', serviceFilter: '', tagFilter: '' }),
  createPolicy(policyData({ id: ids.policy, name: 'ops' })),
  createRole(roleRequest({ id: ids.role, name: 'crew' })),
  createToken(tokenRequest({ description: 'somebody' }), { accessor: ids.token, secret: id(13) }, now),
  setAuthMethod(methodRequest({ name: 'door' }), id(14)),
  createBindingRule(ruleRequest({ id: ids.bindingRule, authMethod: 'door' }), () => undefined),
  putLegacyToken({ id: 'old', name: 'old', type: 'client', rules: 'key "a" { policy = "read" }' }, ids.legacy, now),
]

/** Starts a world that closes with the test. `debug` enables debug logging. */
export async function startWorld(t: Test, options: Parameters<typeof serve>[2] = {}): Promise<World> {
  const served = await serve(t, {}, { ...options, acl: true })
  const { agent, catalog, membership, settings } = served
  const operator = new FakeOperator()
  membership.operator = operator
  for (const command of commands) await catalog.execute(command)
  await agent.registerService({
    definition: serviceFromApi({ ID: 'api-1', Name: 'api' }, settings),
    replaceExistingChecks: false,
  })
  for (const [name, serviceId] of [
    ['beat', 'api-1'],
    ['ssd', ''],
  ])
    await agent.registerCheck(
      checkFromApi({ Name: name, ServiceID: serviceId, TTL: '10s', Status: 'passing' }, settings),
    )
  let holders = 0
  return {
    ...served,
    holder: async rules => {
      const name = `holder-${holders++}`
      await addPolicy(catalog, name, rules)
      return (await addToken(catalog, { policies: [byName(name)] })).secret
    },
    state: () =>
      JSON.stringify([
        catalog.revision,
        agent.calls,
        membership.calls,
        operator.calls,
        operator.modified,
        agent.services().changes,
        agent.checks().changes,
      ]),
  }
}
