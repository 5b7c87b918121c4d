import assert from 'node:assert/strict'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import type { AuthMethodRequest, BindingRuleRequest, RoleRequest, TokenRequest } from '../../../src/acl/store/index.js'
import type { Catalog, CatalogCommand, PolicyData } from '../../../src/catalog/index.js'
import { createPolicy, createRole, createToken } from '../../../src/acl/store/index.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { MusterError } from '../../../src/lib/errors.js'

/** The default time in these tests. */
export const now = Date.UTC(2026, 0, 1)

const noGrants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] } as const

export const policyData = (overrides: Partial<PolicyData>): PolicyData => ({
  id: randomUUID(),
  name: 'p',
  description: '',
  rules: '',
  datacenters: [],
  ...overrides,
})

export const roleRequest = (overrides: Partial<RoleRequest>): RoleRequest => ({
  id: randomUUID(),
  name: 'r',
  description: '',
  ...noGrants,
  ...overrides,
})

export const tokenRequest = (overrides: Partial<TokenRequest> = {}): TokenRequest => ({
  accessor: '',
  secret: '',
  description: '',
  ...noGrants,
  roles: [],
  local: false,
  authMethod: '',
  rules: '',
  ...overrides,
})

/** The config of a JWT auth method with a static key. */
export const jwtConfig = {
  JWTValidationPubKeys: [
    generateKeyPairSync('ec', { namedCurve: 'prime256v1' })
      .publicKey.export({ type: 'spki', format: 'pem' })
      .toString(),
  ],
} as const

export const methodRequest = (overrides: Partial<AuthMethodRequest> = {}): AuthMethodRequest => ({
  name: 'm',
  type: 'jwt',
  displayName: '',
  description: '',
  maxTokenTtl: milliseconds(0),
  tokenLocality: '',
  config: jwtConfig,
  ...overrides,
})

export const ruleRequest = (overrides: Partial<BindingRuleRequest>): BindingRuleRequest => ({
  id: randomUUID(),
  authMethod: 'm',
  selector: '',
  bindType: 'service',
  bindName: 'web',
  description: '',
  ...overrides,
})

export const byName = (name: string) => ({ id: '', name })
export const byId = (id: string) => ({ id, name: '' })

export const ids = () => ({ accessor: randomUUID(), secret: randomUUID() })

export const run = async <Result>(catalog: Catalog, command: CatalogCommand<Result>): Promise<Result> =>
  (await catalog.execute(command)).result

export const addPolicy = (catalog: Catalog, name: string, rules = '', datacenters: readonly string[] = []) =>
  run(catalog, createPolicy(policyData({ name, rules, datacenters })))

export const addRole = (catalog: Catalog, name: string, overrides: Partial<RoleRequest> = {}) =>
  run(catalog, createRole(roleRequest({ name, ...overrides })))

/** Creates a token and returns its IDs. */
export async function addToken(catalog: Catalog, overrides: Partial<TokenRequest> = {}) {
  const made = ids()
  const accessor = await run(catalog, createToken(tokenRequest(overrides), made, now))
  return { accessor, secret: overrides.secret ?? made.secret }
}

/** Asserts that a command is rejected with this message and status. */
export async function assertRejected(
  catalog: Catalog,
  command: CatalogCommand<unknown>,
  text: string,
  status = 500,
): Promise<void> {
  const before = catalog.revision
  const error = await catalog.execute(command).then(
    () => undefined,
    (thrown: unknown) => thrown,
  )
  assert.ok(error instanceof MusterError, `not rejected: ${text}`)
  assert.equal(error.message, text)
  assert.equal(error.status, status)
  assert.equal(catalog.revision, before)
}
