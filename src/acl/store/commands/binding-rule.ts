import { sameData } from '../../../lib/data/plain-data.js'
import { isUuid } from '../../../lib/text/uuid.js'
import { bindName, bindTypes, readAuthConfig, variablesOf } from '../../../policy/index.js'
import { encodeBindingRule } from '../../../catalog/acl/acl-codec.js'
import { assertDescription, invalidAcl } from '../../../catalog/acl/names.js'
import { unlessDeclared } from '../../../catalog/acl/origins.js'
import type { AuthMethod, BindingRule, BindingRuleData } from '../../../catalog/acl/types.js'
import type { CatalogReads, CatalogCommand } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { aclBindingRuleKey, aclMethodKey } from '../../../catalog/keys.js'
import { drafted } from '../../../catalog/commands/draft.js'
import type { KeyDraft } from '../../../catalog/commands/kv/key-draft.js'

export interface BindingRuleRequest extends Omit<BindingRuleData, 'bindType'> {
  readonly bindType: string
}

/**
 * Validates a rule's selector for its auth method.
 * @throws MusterError ACL_INVALID
 */
export type AssertSelector = (selector: string, method: AuthMethod) => void

/** Creates a binding rule and returns its ID. Rejects with ACL_INVALID. */
export const createBindingRule = (
  request: BindingRuleRequest,
  assertSelector: AssertSelector,
): CatalogCommand<string> =>
  drafted((draft, state) => {
    putRule(draft, state, request, undefined, assertSelector)
    return request.id
  })

/**
 * Creates or overwrites a binding rule declared in a config file. Writes only if it differs. Rejects like
 * {@link createBindingRule}.
 */
export const putBindingRule = (request: BindingRuleRequest, assertSelector: AssertSelector): CatalogCommand<string> =>
  drafted((draft, state) => {
    putRule(draft, state, request, state.bindingRules.get(request.id), assertSelector)
    return request.id
  })

/** {@link replaceBindingRule} for the API. Also rejects a rule declared in a config file. */
export const updateBindingRule = (
  request: BindingRuleRequest,
  assertSelector: AssertSelector,
): CatalogCommand<string> => unlessDeclared('binding-rule', request.id, replaceBindingRule(request, assertSelector))

/**
 * Replaces a binding rule, whose auth method cannot change. Writes only if it differs. Rejects with ACL_INVALID and
 * Consul's message.
 */
const replaceBindingRule = (request: BindingRuleRequest, assertSelector: AssertSelector): CatalogCommand<string> =>
  drafted((draft, state) => {
    if (!isUuid(request.id)) throw invalidAcl('Binding Rule ID invalid UUID')
    const existing = state.bindingRules.get(request.id)
    if (existing === undefined) throw invalidAcl(`cannot find binding rule ${request.id}`)
    const authMethod = request.authMethod === '' ? existing.authMethod : request.authMethod
    if (authMethod !== existing.authMethod) throw invalidAcl('the AuthMethod field of an Binding Rule is immutable')
    putRule(draft, state, { ...request, id: existing.id, authMethod }, existing, assertSelector)
    return existing.id
  })

/** {@link removeBindingRule} for the API. Also rejects a rule declared in a config file. */
export const deleteBindingRule = (id: string): CatalogCommand<boolean> =>
  unlessDeclared('binding-rule', id, removeBindingRule(id))

export const removeBindingRule = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const existing = state.bindingRules.get(id)
    if (existing === undefined) return false
    draft.remove(aclBindingRuleKey(existing.id), existing.modified)
    return true
  })

function putRule(
  draft: KeyDraft,
  state: CatalogReads,
  request: BindingRuleRequest,
  existing: BindingRule | undefined,
  assertSelector: AssertSelector,
): void {
  if (request.authMethod === '') throw invalidAcl('Invalid Binding Rule: no AuthMethod is set')
  const method = state.authMethods.get(request.authMethod)
  if (method === undefined) throw invalidAcl(`cannot find auth method with name ${JSON.stringify(request.authMethod)}`)
  if (request.selector !== '') assertSelector(request.selector, method)
  const data = { ...request, authMethod: method.name, bindType: bindTypeOf(request) }
  assertBindName(data, method)
  assertDescription('Binding Rule', data.description)
  if (existing !== undefined && sameData(withoutRevisions(existing), data)) return
  // The bind name was validated against this version of the method.
  draft.requireUnchanged(aclMethodKey(method.name), method.modified)
  draft.replace(aclBindingRuleKey(data.id), existing?.modified, encodeBindingRule(data))
}

function bindTypeOf({ bindType, bindName: name }: BindingRuleRequest): BindingRuleData['bindType'] {
  if (bindType === '') throw invalidAcl('Invalid Binding Rule: no BindType is set')
  if (name === '') throw invalidAcl('Invalid Binding Rule: no BindName is set')
  const known = bindTypes.find(type => type === bindType)
  if (known === undefined) throw unknownBindType(bindType)
  return known
}

export const unknownBindType = (type: string, hint?: string): Error =>
  invalidAcl(`Invalid Binding Rule: unknown BindType ${JSON.stringify(type)}`, hint)

/** Validates the bind name by interpolating a dummy value for every variable. */
function assertBindName(data: BindingRuleData, method: AuthMethod): void {
  const variables = variablesOf(readAuthConfig(method.type, method.config))
  const bound = bindName(data, new Map(variables.map(variable => [variable, 'fake'])))
  if (!bound.ok) throw invalidAcl(`Invalid Binding Rule: invalid BindName: ${bound.problem}`)
  if (!bound.isValid) throw invalidAcl('Invalid Binding Rule: invalid BindName')
}
