import {
  authMethodTypes,
  bindName,
  isAclName,
  isBuiltinName,
  minTokenLifetime,
  nodeIdentityError,
  readAuthConfig,
  readNodeIdentity,
  readRules,
  readServiceIdentity,
  readTemplatedPolicy,
  serviceIdentityError,
  templatedPolicyError,
  unknownKeywords,
  variablesOf,
  type DeclaredAclObject,
  type DeclaredAuthMethod,
  type DeclaredRole,
  type DeclaredToken,
  type NamedObject,
} from '../../policy/index.js'
import { MusterError } from '../../lib/errors.js'
import { formatDuration } from '../../lib/time/duration.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { isUuid } from '../../lib/text/uuid.js'
import { joinScopeError } from '../../model/acl/join-scope.js'
import type { WrittenConfig } from '../../generated/types.js'
import { unusableValue } from '../read/unusable-value.js'
import { quote } from '../read/key-diagnostic.js'
import { isSecondary, type Settings } from '../settings.js'
import type { Declared, DeclaredAccessEntry } from '../types.js'
import type { SettingsReader } from './settings-reader.js'

type Written = NonNullable<NonNullable<WrittenConfig['acl']>['declared']>
type Element<List extends keyof Written> = NonNullable<Written[List]>[number]
type Grants = Pick<DeclaredRole, 'policies' | 'serviceIdentities' | 'nodeIdentities' | 'templatedPolicies'>

const base = 'acl.declared'
/** These exist without being declared. */
const builtinPolicies = ['global-management', 'builtin/global-read-only']

/**
 * Resolves the ACL objects declared in config files and validates them as the API would. Problems are reported to the
 * reader.
 */
export function resolveDeclaredAcl(
  reader: SettingsReader,
  settings: Pick<Settings, 'datacenter' | 'primaryDatacenter' | 'server' | 'acl'>,
): Declared['access'] {
  const { server, acl } = settings
  const found = reader.written(base)
  if (found === undefined) return nothing
  const reason = acl.enabled ? (server ? undefined : 'only servers store ACL objects') : 'ACLs are disabled'
  if (reason !== undefined && !reader.isPartial)
    reader.report(base, {
      severity: 'warning',
      code: 'no-effect',
      message: `${quote(base)} has no effect: ${reason}`,
      ...(!acl.enabled && { hint: 'set "enabled" to true inside "acl"' }),
    })
  // Each file was validated against the schema, and invalid ones contribute no settings.
  const written = found as Written
  const resolver = new AclResolver(reader, written, settings)
  written.policies?.forEach((one, i) => {
    resolver.policy(one, `${base}.policies[${i}]`)
  })
  written.roles?.forEach((one, i) => {
    resolver.role(one, `${base}.roles[${i}]`)
  })
  written.auth_methods?.forEach((one, i) => {
    resolver.authMethod(one, `${base}.auth_methods[${i}]`)
  })
  written.binding_rules?.forEach((one, i) => {
    resolver.bindingRule(one, `${base}.binding_rules[${i}]`)
  })
  written.tokens?.forEach((one, i) => {
    resolver.token(one, `${base}.tokens[${i}]`)
  })
  written.join_tokens?.forEach((one, i) => {
    resolver.joinToken(one, `${base}.join_tokens[${i}]`)
  })
  return resolver.entries
}

const nothing: Declared['access'] = new Map()

class AclResolver {
  readonly entries = new Map<string, DeclaredAccessEntry>()
  readonly #reader: SettingsReader
  readonly #datacenter: string
  /** The datacenter that policies, roles and global tokens are replicated from; undefined if this is the primary. */
  readonly #primary: string | undefined
  readonly #policies: readonly string[]
  readonly #roles: readonly string[]
  readonly #methods: readonly string[]

  constructor(reader: SettingsReader, written: Written, settings: Pick<Settings, 'datacenter' | 'primaryDatacenter'>) {
    this.#reader = reader
    this.#datacenter = settings.datacenter
    this.#primary = isSecondary(settings) ? settings.primaryDatacenter : undefined
    this.#policies = [...builtinPolicies, ...(written.policies ?? []).map(({ name }) => name)]
    this.#roles = (written.roles ?? []).map(({ name }) => name)
    this.#methods = (written.auth_methods ?? []).map(({ name }) => name)
  }

  policy({ name, description = '', rules, datacenters = [] }: Element<'policies'>, key: string): void {
    this.#validateName('Policy', name, key)
    if (builtinPolicies.includes(name.toLowerCase()) || isBuiltinName(name))
      this.#error(
        `${key}.name`,
        'bad-value',
        `${quote(name)} is builtin, and cannot be declared`,
        'give it another name',
      )
    const where = 'in these rules: '
    const validate = (): void => {
      readRules(rules)
      for (const { message, isMisspelled } of unknownKeywords(rules))
        this.#reader.report(`${key}.rules`, {
          severity: isMisspelled ? 'error' : 'warning',
          code: isMisspelled ? unusableValue : 'unknown-rule',
          message: where + message,
        })
    }
    this.#tryValidate(`${key}.rules`, 'bad-rules', validate, where)
    this.#add({ kind: 'policy', name, description, rules, datacenters }, key)
  }

  role(role: Element<'roles'>, key: string): void {
    const { name, description = '' } = role
    this.#validateName('Role', name, key)
    this.#add({ kind: 'role', name, description, ...this.#grants(role, 'role', false, key) }, key)
  }

  authMethod(method: Element<'auth_methods'>, key: string): void {
    const { name, description = '', display_name: displayName = '', config } = method
    this.#validateName('Auth Method', name, key)
    const type = authMethodTypes.find(known => known === method.type) ?? 'jwt'
    this.#tryValidate(`${key}.config`, 'bad-value', () => readAuthConfig(type, config))
    this.#add(
      {
        kind: 'auth-method',
        name,
        description,
        displayName,
        type,
        config,
        maxTokenTtl: this.#maxTokenTtl(method.max_token_ttl ?? '0s', `${key}.max_token_ttl`),
        tokenLocality: method.token_locality ?? '',
      },
      key,
    )
  }

  bindingRule(rule: Element<'binding_rules'>, key: string): void {
    const { name, description = '', auth_method: authMethod, selector = '' } = rule
    const pattern = {
      bindType: rule.bind_type,
      bindName: rule.bind_name,
      ...(rule.bind_vars && { bindVars: rule.bind_vars }),
    }
    this.#validateReference(`${key}.auth_method`, 'auth method', authMethod, this.#methods)
    const method = this.#declaredMethod(authMethod)
    if (method !== undefined)
      this.#tryValidate(`${key}.bind_name`, 'bad-value', () => {
        const variables = variablesOf(readAuthConfig(method.type, method.config))
        const bound = bindName(pattern, new Map(variables.map(variable => [variable, 'x'])))
        if (bound.ok && bound.isValid) return
        const problem = bound.ok ? `no ${pattern.bindType} can have the name ${quote(bound.name)}` : bound.problem
        throw new MusterError('ACL_INVALID', problem, {
          hint: `the variables of ${quote(authMethod)} are: ${variables.join(', ') || 'none'}`,
        })
      })
    this.#add({ kind: 'binding-rule', name, description, authMethod, selector, ...pattern }, key)
  }

  token(token: Element<'tokens'>, key: string): void {
    const { name, description = '', accessor_id: accessor = '', secret_file: secretFile, local = false } = token
    const { roles = [] } = token
    if (accessor !== '' && !isUuid(accessor))
      this.#error(`${key}.accessor_id`, 'bad-value', `"accessor_id" must be a UUID, found ${quote(accessor)}`)
    roles.forEach((role, i) => {
      this.#validateReference(`${key}.roles[${i}]`, 'role', role, this.#roles)
    })
    const grants = this.#grants(token, 'token', local, key)
    const rest = { description: description === '' ? name : description, accessor, secretFile, roles, local }
    this.#add({ kind: 'token', name, ...rest, ...grants } satisfies DeclaredToken, key)
  }

  joinToken(token: Element<'join_tokens'>, key: string): void {
    const { name, description = '', secret_file: secretFile, node_prefix: nodePrefix = '', expires } = token
    const { services = [], ephemeral = false, uses = 0 } = token
    const expiry = expires === undefined ? {} : { expirationTime: this.#timestamp(expires, `${key}.expires`) }
    const scope = { node: '', nodePrefix, services, ephemeral, uses, ...expiry }
    const error = joinScopeError(scope)
    if (error !== undefined) this.#error(key, 'bad-value', error)
    this.#add({ kind: 'join-token', name, description: description || name, secretFile, ...scope }, key)
  }

  #timestamp(text: string, key: string): number {
    const time = /^\d{4}-\d\d-\d\dT.*(?:Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : NaN
    if (Number.isNaN(time))
      this.#error(key, 'bad-value', `${quote(text)} is not a time with a zone`, 'write e.g. "2027-06-01T00:00:00Z"')
    return time
  }

  #declaredMethod(name: string): DeclaredAuthMethod | undefined {
    const definition = this.entries.get(keyOf('auth-method', name))?.definition
    return definition?.kind === 'auth-method' ? definition : undefined
  }

  #add(definition: DeclaredAclObject, key: string): void {
    if (this.#primary !== undefined && isGlobal(definition)) {
      this.#reader.report(key, {
        severity: 'warning',
        code: 'no-effect',
        message: `the ${definition.kind} ${quote(definition.name)} has no effect here: such objects come from the primary datacenter, ${quote(this.#primary)}`,
        hint: 'declare it in the config files of the servers in the primary datacenter',
      })
      return
    }
    const entryKey = keyOf(definition.kind, definition.name)
    const before = this.entries.get(entryKey)
    const origin = this.#reader.locationOf(key) ?? { file: 'the command line', line: 1, column: 1 }
    if (before === undefined) {
      this.entries.set(entryKey, { definition, origin })
      return
    }
    const other = before.origin
    this.#reader.report(`${key}.name`, {
      code: 'duplicate-id',
      message: `the ${definition.kind.replace('-', ' ')} ${quote(definition.name)} is declared twice: at ${other.file}:${other.line}:${other.column} and at ${origin.file}:${origin.line}:${origin.column}`,
      hint: 'keep one of them, or give one another name',
      other,
    })
  }

  #validateName(objectType: NamedObject, name: string, key: string): void {
    if (!isAclName(objectType, name))
      this.#error(
        `${key}.name`,
        'bad-value',
        `${quote(name)} cannot be the name of ${objectType === 'Auth Method' ? 'an auth method' : `a ${objectType.toLowerCase()}`}`,
        'use letters, digits, "-" and "_"',
      )
  }

  /** Resolves the policies and identities of a role or token, which use the same keys. */
  #grants(written: Element<'roles'>, holder: 'role' | 'token', isLocal: boolean, key: string): Grants {
    const { policies = [], service_identities: services = [], node_identities: nodes = [] } = written
    policies.forEach((policy, i) => {
      this.#validateReference(`${key}.policies[${i}]`, 'policy', policy, this.#policies)
    })
    return {
      policies,
      serviceIdentities: this.#identities(services, `${key}.service_identities`, 'web or web:dc1,dc2', text => {
        const identity = readServiceIdentity(text)
        return identity && { identity, problem: serviceIdentityError(identity, holder, isLocal) }
      }),
      nodeIdentities: this.#identities(nodes, `${key}.node_identities`, 'n1 or n1:dc1', text => {
        const identity = readNodeIdentity(text, this.#datacenter)
        return identity && { identity, problem: nodeIdentityError(identity, holder) }
      }),
      templatedPolicies: this.#identities(
        written.templated_policies ?? [],
        `${key}.templated_policies`,
        'builtin/dns or builtin/service:web',
        text => {
          const identity = readTemplatedPolicy(text)
          return { identity, problem: templatedPolicyError(identity, holder, isLocal) }
        },
      ),
    }
  }

  #identities<Identity>(
    texts: readonly string[],
    key: string,
    form: string,
    read: (text: string) => { readonly identity: Identity; readonly problem: string | undefined } | undefined,
  ): readonly Identity[] {
    return texts.flatMap((text, i) => {
      const found = read(text)
      const problem = found === undefined ? `${quote(text)} is not written as ${form}` : found.problem
      if (problem !== undefined) this.#error(`${key}[${i}]`, 'bad-value', problem)
      return found === undefined ? [] : [found.identity]
    })
  }

  #validateReference(key: string, objectType: string, name: string, known: readonly string[]): void {
    if (this.#primary !== undefined && (objectType === 'policy' || objectType === 'role')) return
    if (known.some(one => one.toLowerCase() === name.toLowerCase())) return
    const near = nearest(name, known)
    this.#reader.reportMissing(key, {
      code: `unknown-${objectType.replace(' ', '-')}`,
      message: `no ${objectType} ${quote(name)} is declared`,
      hint:
        near === undefined
          ? `declared objects can only refer to other declared objects: add it to "${base}"`
          : didYouMean(near),
    })
  }

  #maxTokenTtl(text: string, key: string): DeclaredAuthMethod['maxTokenTtl'] {
    const ttl = this.#reader.parsed(key, text)
    if (ttl !== 0 && ttl < minTokenLifetime)
      this.#error(
        key,
        'out-of-range',
        `"max_token_ttl" must be at least ${formatDuration(minTokenLifetime)}, found ${quote(text)}`,
      )
    return ttl
  }

  #tryValidate(key: string, code: string, validate: () => unknown, where = ''): void {
    try {
      validate()
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      this.#error(key, code, where + error.message, error.hint)
    }
  }

  #error(key: string, code: string, message: string, hint?: string): void {
    this.#reader.report(key, { code, message, ...(hint !== undefined && { hint }) })
  }
}

const isGlobal = (definition: DeclaredAclObject): boolean =>
  definition.kind === 'policy' || definition.kind === 'role' || (definition.kind === 'token' && !definition.local)

/** Names are case-insensitive. */
const keyOf = (kind: DeclaredAclObject['kind'], name: string): string => `${kind}/${name.toLowerCase()}`
