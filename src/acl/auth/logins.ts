import { readAuthConfig, bindName, type AuthMethodType } from '../../policy/index.js'
import { methodNotFound, type LoginRequest } from '../store/index.js'
import type { AuthMethod, BindingRule } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { compareText } from '../../lib/text/text-order.js'
import type { ProviderFetch } from './fetch.js'
import type { VerifiedIdentity } from './identity.js'
import { assertJwtSourceReachable, identifyByJwt, type JwtDeps } from './jwt.js'
import { KeySets } from './key-sets.js'
import { identifyByKubernetes } from './kubernetes.js'
import { loginFailed } from './errors.js'
import { selects } from './selectors.js'

export interface LoginCredentials {
  readonly method: string
  readonly bearer: string
  /** Metadata to include in the token's description. */
  readonly meta: Readonly<Record<string, string>>
}

export interface LoginDeps {
  readonly catalog: {
    readonly authMethods: { get(name: string): AuthMethod | undefined }
    readonly bindingRules: { all(): readonly BindingRule[] }
  }
  readonly datacenter: string
  readonly providerFetch: ProviderFetch
  readonly clock: Clock
  /** Aborted on shutdown to cancel pending provider requests. */
  readonly closing: AbortSignal
}

/** Maximum length of the metadata as JSON. It becomes part of a human-readable description. */
const maxMetaLength = 4096

/** Verifies bearer tokens with an auth method and applies its binding rules. */
export class Logins {
  readonly #catalog: LoginDeps['catalog']
  readonly #datacenter: string
  readonly #jwtDeps: JwtDeps

  constructor({ catalog, datacenter, providerFetch, clock, closing }: LoginDeps) {
    this.#catalog = catalog
    this.#datacenter = datacenter
    this.#jwtDeps = {
      providerFetch,
      keySets: new KeySets({ providerFetch, clock, closing }),
      now: () => clock.now(),
      closing,
    }
  }

  /**
   * Checks that the auth method's identity provider is reachable.
   * @throws MusterError ACL_INVALID
   */
  async assertReachable({ type, config }: Pick<AuthMethod, 'type' | 'config'>): Promise<void> {
    const read = readAuthConfig(type, config)
    if (read.type === 'jwt') await assertJwtSourceReachable(read, this.#jwtDeps)
  }

  /**
   * Verifies the credentials and returns the token request to write. Its bindings may be empty.
   * @throws MusterError ACL_NOT_FOUND (403) for an unknown auth method, ACL_LOGIN_FAILED (500) for invalid credentials
   */
  async login({ method: name, bearer, meta }: LoginCredentials): Promise<LoginRequest> {
    const method = this.#catalog.authMethods.get(name)
    if (method === undefined) throw methodNotFound(name)
    const description = descriptionOf(meta)
    const identity = await this.#identify(bearer, method)
    const rules = this.#catalog.bindingRules.all().filter(({ authMethod }) => authMethod === method.name)
    return { method: method.name, description, ...bindingsFor(identity, method.type, rules, this.#datacenter) }
  }

  #identify(bearer: string, { type, config }: AuthMethod): Promise<VerifiedIdentity> {
    const read = readAuthConfig(type, config)
    return read.type === 'jwt'
      ? identifyByJwt(bearer, read, this.#jwtDeps)
      : identifyByKubernetes(bearer, read, this.#jwtDeps)
  }
}

function descriptionOf(meta: LoginCredentials['meta']): string {
  const pairs = Object.entries(meta).sort(([a], [b]) => compareText(a, b))
  if (pairs.length === 0) return 'token created via login'
  const json = JSON.stringify(Object.fromEntries(pairs))
  if (json.length > maxMetaLength)
    throw loginFailed(`the Meta of the login has ${json.length} characters, at most ${maxMetaLength} are allowed`)
  return `token created via login: ${json}`
}

/**
 * Applies every binding rule whose selector matches the identity.
 * @param datacenter the datacenter for node identities
 * @throws MusterError ACL_LOGIN_FAILED if a bind name cannot be computed or is invalid
 */
function bindingsFor(
  identity: VerifiedIdentity,
  type: AuthMethodType,
  rules: readonly BindingRule[],
  datacenter: string,
): Omit<LoginRequest, 'method' | 'description'> {
  const bound = rules
    .filter(({ selector }) => selects(selector, type, identity))
    .map(rule => ({ type: rule.bindType, template: rule.bindName, name: boundName(rule, identity) }))
    .sort((a, b) => compareText(a.template, b.template) || compareText(a.name, b.name))
  const named = (target: BindingRule['bindType']): readonly string[] => [
    ...new Set(bound.flatMap(({ type: bindType, name }) => (bindType === target ? [name] : []))),
  ]
  return {
    roles: named('role'),
    policies: named('policy'),
    templatedPolicies: bound
      .filter(one => one.type === 'templated-policy')
      .map(({ template, name }) => ({ template, name, datacenters: [] })),
    serviceIdentities: named('service').map(service => ({ service, datacenters: [] })),
    nodeIdentities: named('node').map(node => ({ node, datacenter })),
  }
}

function boundName(rule: BindingRule, { variables }: VerifiedIdentity): string {
  const quotedType = JSON.stringify(rule.bindType)
  const bound = bindName(rule, variables)
  if (!bound.ok) throw loginFailed(`cannot compute ${quotedType} bind name for bind target: ${bound.problem}`)
  if (!bound.isValid)
    throw loginFailed(`computed ${quotedType} bind name for bind target is invalid: ${JSON.stringify(bound.name)}`)
  return bound.name
}
