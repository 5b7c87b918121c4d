import { builtinPolicies } from '../../../catalog/acl/management.js'
import { invalidAcl, permissionDenied } from '../../../catalog/acl/names.js'
import { anonymousAccessor } from '../../../model/acl/access.js'
import { anonymousSecret, managementPolicyId, type TokenData } from '../../../catalog/acl/types.js'
import { consulVersions, type ConsulVersion } from '../../../consul-version.js'
import type { Revision } from '../../../store/index.js'
import type { CatalogReads, CatalogCommand } from '../../../catalog/api.js'
import { noValue } from '../../../catalog/fields.js'
import { aclBootstrapKey } from '../../../catalog/keys.js'
import { drafted } from '../../../catalog/commands/draft.js'
import type { KeyDraft } from '../../../catalog/commands/kv/key-draft.js'
import { lacksInitialToken } from './initial-token-need.js'
import { policyWrites } from './policy.js'
import { assertFreeId, putToken, type TokenIds } from './token-writes.js'

/**
 * Creates the initial management token and returns its accessor ID. A second bootstrap is denied (403) unless it
 * supplies the reset index from the denial. A wrong index is rejected with ACL_INVALID.
 * @param resetIndex the content of the `acl-bootstrap-reset` file, or undefined if there is none
 */
export const bootstrapAcl = (ids: TokenIds, now: number, resetIndex?: number): CatalogCommand<string> =>
  drafted((draft, state) => {
    const bootstrapIndex = state.aclBootstrap.get('done')
    if (bootstrapIndex !== undefined && resetIndex === undefined)
      throw permissionDenied(
        `ACL bootstrap no longer allowed (reset index: ${bootstrapIndex})`,
        `if the first token is lost, write ${bootstrapIndex} into the file acl-bootstrap-reset in the server's data directory, and try again`,
      )
    if (bootstrapIndex !== undefined && resetIndex !== bootstrapIndex)
      throw invalidAcl(`Invalid bootstrap reset index (specified ${resetIndex}, reset index: ${bootstrapIndex})`)
    // Checked last, so that a repeated bootstrap reports that instead of a secret conflict with the first token.
    assertFreeId(state, 'SecretID', ids.secret)
    markBootstrapped(draft, bootstrapIndex)
    putToken(draft, managementToken(ids, 'Bootstrap Token (Global Management)', now))
    return ids.accessor
  })

export interface AclInitOptions {
  /** Unix milliseconds. */
  readonly now: number
  /** The initial management token from the configuration, with an accessor ID to use if it is new. */
  readonly initial?: TokenIds
  /** Creates that token only in a store that was never bootstrapped, where nobody can have deleted it. */
  readonly onlyToBootstrap?: boolean
  /** Decides the description of a new initial management token. */
  readonly consul?: ConsulVersion
}

/**
 * Run by a new leader to create or repair the built-in ACL objects: the built-in policies, the anonymous
 * token, and the configured initial management token, which counts as the bootstrap. Returns whether anything was
 * written.
 */
export const initializeAcls = ({
  now,
  initial,
  onlyToBootstrap = false,
  consul = consulVersions['1.10'],
}: AclInitOptions): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    putBuiltinPolicies(draft, state)
    if (state.tokens.get(anonymousAccessor) === undefined) putToken(draft, anonymousToken(now))
    const mayCreate = !onlyToBootstrap || !state.aclBootstrap.has('done')
    if (initial !== undefined && mayCreate && lacksInitialToken(state, initial.secret)) {
      putToken(draft, initialManagementToken(initial, consul, now))
      if (!state.aclBootstrap.has('done')) markBootstrapped(draft, undefined)
    }
    return draft.size > 0
  })

/** Adds the built-in policies that a snapshot of an earlier release lacks. Does nothing if it had no ACL objects. */
export const completeBuiltinPolicies: CatalogCommand<true> = drafted((draft, state) => {
  if (state.policies.get(managementPolicyId) !== undefined) putBuiltinPolicies(draft, state)
  return true as const
})

function putBuiltinPolicies(draft: KeyDraft, state: CatalogReads): void {
  for (const policy of builtinPolicies) {
    const existing = state.policies.get(policy.id)
    const { rules, datacenters } = policy
    if (existing?.rules !== rules || existing.datacenters.length > 0)
      policyWrites.put(draft, { ...policy, ...existing, rules, datacenters }, existing)
  }
}

/** Marks the ACL system as bootstrapped, which prevents another bootstrap. */
export const closeBootstrap: CatalogCommand<true> = drafted((draft, state) => {
  if (!state.aclBootstrap.has('done')) markBootstrapped(draft, undefined)
  return true as const
})

function markBootstrapped(draft: KeyDraft, bootstrapIndex: Revision | undefined): void {
  draft.replace(aclBootstrapKey, bootstrapIndex, noValue)
}

const anonymousToken = (now: number): TokenData => ({
  ...withoutGrants,
  accessor: anonymousAccessor,
  secret: anonymousSecret,
  description: 'Anonymous Token',
  createTime: now,
})

export const initialManagementToken = (ids: TokenIds, consul: ConsulVersion, now: number): TokenData => ({
  ...managementToken(ids, consul.initialTokenDescription, now),
  type: 'management',
})

const managementToken = ({ accessor, secret }: TokenIds, description: string, now: number): TokenData => ({
  ...withoutGrants,
  accessor,
  secret,
  description,
  policies: [managementPolicyId],
  createTime: now,
})

const withoutGrants = {
  policies: [],
  serviceIdentities: [],
  nodeIdentities: [],
  templatedPolicies: [],
  roles: [],
  local: false,
  type: '',
  rules: '',
} as const
