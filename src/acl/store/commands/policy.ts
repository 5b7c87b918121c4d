import { sameData } from '../../../lib/data/plain-data.js'
import { isUuid } from '../../../lib/text/uuid.js'
import { isBuiltinName, readRules } from '../../../policy/index.js'
import { encodePolicy } from '../../../catalog/acl/acl-codec.js'
import { assertNamed, invalidAcl } from '../../../catalog/acl/names.js'
import { unlessDeclared } from '../../../catalog/acl/origins.js'
import { builtinPolicy } from '../../../catalog/acl/management.js'
import type { Policy, PolicyData } from '../../../catalog/acl/types.js'
import type { CatalogCommand } from '../../../catalog/api.js'
import { withoutRevisions } from '../../../catalog/fields.js'
import { aclPolicyKey, aclPolicyNameKey } from '../../../catalog/keys.js'
import { drafted } from '../../../catalog/commands/draft.js'
import { namedWrites } from './named.js'

/** Creates a policy and returns its ID. Rejects with ACL_INVALID or ACL_RULES_INVALID and Consul's message. */
export const createPolicy = (data: PolicyData): CatalogCommand<string> =>
  drafted((draft, state) => {
    assertNamed('Policy', data.name, data.description)
    assertNotReserved(data)
    if (state.policies.named(data.name) !== undefined)
      throw invalidAcl(`Invalid Policy: A Policy with Name ${JSON.stringify(data.name)} already exists`)
    readRules(data.rules)
    policyWrites.put(draft, data, undefined)
    return data.id
  })

/** {@link replacePolicy} for the API. Also rejects a policy declared in a config file. */
export const updatePolicy = (data: PolicyData): CatalogCommand<string> =>
  unlessDeclared('policy', data.id, replacePolicy(data))

/**
 * Replaces a policy. Writes only if it differs. Rejects like {@link createPolicy}, and also if the policy does not
 * exist or the rules or datacenters of a built-in policy would change.
 */
export const replacePolicy = (data: PolicyData): CatalogCommand<string> =>
  drafted((draft, state) => {
    assertNamed('Policy', data.name, data.description)
    if (!isUuid(data.id)) throw invalidAcl('Policy ID invalid UUID')
    const existing = state.policies.get(data.id)
    if (existing === undefined) throw invalidAcl(`cannot find policy ${data.id}`)
    const holder = state.policies.named(data.name)
    if (holder !== undefined && holder.id !== existing.id)
      throw invalidAcl(`Invalid Policy: A policy with name ${JSON.stringify(data.name)} already exists`)
    assertNotReserved(data)
    assertBuiltinIntact(existing, data)
    // Restored rules may be stored in a form that is rejected as new input.
    if (data.rules !== existing.rules) readRules(data.rules)
    const after = { ...data, id: existing.id }
    if (!sameData(withoutRevisions(existing), after)) policyWrites.put(draft, after, existing)
    return existing.id
  })

/** {@link removePolicy} for the API. Also rejects a policy declared in a config file. */
export const deletePolicy = (id: string): CatalogCommand<boolean> => unlessDeclared('policy', id, removePolicy(id))

/** Deletes a policy and returns whether it existed. Remaining links to it have no effect. Rejects a built-in policy. */
export const removePolicy = (id: string): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const builtin = builtinPolicy(id)
    if (builtin !== undefined) throw invalidAcl(`Delete operation not permitted on the builtin ${builtin.name} policy`)
    const existing = state.policies.get(id)
    if (existing !== undefined) policyWrites.remove(draft, existing)
    return existing !== undefined
  })

function assertNotReserved({ id, name }: PolicyData): void {
  if (isBuiltinName(name) && builtinPolicy(id)?.name !== name)
    throw invalidAcl('Invalid Policy: invalid Name. Names cannot be prefixed with "builtin/"')
}

function assertBuiltinIntact(existing: Policy, { datacenters, rules }: PolicyData): void {
  const builtin = builtinPolicy(existing.id)
  const what = datacenters.length > 0 ? 'Datacenters' : rules === existing.rules ? undefined : 'Rules'
  if (builtin !== undefined && what !== undefined)
    throw invalidAcl(`Changing the ${what} for the builtin ${builtin.name} policy is not permitted`)
}

/** Writes or removes a policy and its name key, without validation. */
export const policyWrites = namedWrites<PolicyData>(aclPolicyKey, aclPolicyNameKey, encodePolicy)
