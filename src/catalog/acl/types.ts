import {
  fieldTable,
  optional,
  required,
  requiredOneOf,
  type DataOf,
  type FieldsOf,
} from '../../model/catalog/field-table.js'
import type {
  DeclaredAclKind,
  BoundPattern,
  NodeIdentity,
  ServiceIdentity,
  TemplatedPolicy,
} from '../../policy/index.js'
import { reservedPrefix } from '../../model/acl/access.js'
import type { Duration } from '../../lib/time/duration.js'
import type { Revisions } from '../types.js'

export const managementPolicyId = `${reservedPrefix}01`
export const readOnlyPolicyId = `${reservedPrefix}02`
/** Secret of the anonymous token, which applies to requests without a token. */
export const anonymousSecret = 'anonymous'

/** A policy without its revisions. An empty `datacenters` means all datacenters. */
export const policyFields = fieldTable({
  id: required('string', 'ID'),
  name: required('string', 'Name'),
  description: required('string', 'Description'),
  rules: required('string', 'Rules'),
  datacenters: required('strings', 'Datacenters'),
})

export type PolicyData = DataOf<typeof policyFields>

/** What a token or role grants. Policy IDs may refer to deleted policies. */
export interface Grants {
  readonly policies: readonly string[]
  readonly serviceIdentities: readonly ServiceIdentity[]
  readonly nodeIdentities: readonly NodeIdentity[]
  readonly templatedPolicies: readonly TemplatedPolicy[]
}

const grants: FieldsOf<Grants> = {
  policies: required('strings'),
  serviceIdentities: required({ structs: { service: 'string', datacenters: 'strings' } }),
  nodeIdentities: required({ structs: { node: 'string', datacenter: 'string' } }),
  templatedPolicies: required({ structs: { template: 'string', name: 'string', datacenters: 'strings' } }),
}

/** A named set of permissions that tokens can link to. */
export const roleFields = fieldTable({
  id: required('string'),
  name: required('string'),
  description: required('string'),
  ...grants,
})

export type RoleData = DataOf<typeof roleFields>

/**
 * A token without its revisions. `accessor` is its public ID and `secret` the credential. Times are in Unix
 * milliseconds. `type` and `rules` belong to the legacy ACL system; `type` is '' for other tokens.
 */
export const tokenFields = fieldTable({
  accessor: required('string'),
  secret: required('string'),
  description: required('string'),
  ...grants,
  /** Role IDs. May refer to deleted roles. */
  roles: required('strings'),
  /** Valid in this datacenter only. */
  local: required('boolean'),
  createTime: required('number'),
  expirationTime: optional('number'),
  /**
   * The auth method that issued it. `instance` distinguishes successive methods with the same name, and is '' for a
   * method of the primary datacenter.
   */
  login: optional({ struct: { method: 'string', instance: 'string' } }),
  /** The name of the only node that the token may change, whatever its policies allow. Final once set. */
  boundNode: optional('string'),
  /** The datacenter of `boundNode`. A local token may omit it. */
  boundDatacenter: optional('string'),
  type: requiredOneOf('', 'client', 'management'),
  rules: required('string'),
})

export type TokenData = DataOf<typeof tokenFields>

/**
 * A way to log in: an external service that verifies identities. `config` depends on the type, and is validated by its
 * users.
 */
export const authMethodFields = fieldTable({
  name: required('string'),
  type: requiredOneOf('jwt', 'kubernetes'),
  displayName: required('string'),
  description: required('string'),
  /** Token lifetime; 0 means no expiry. */
  maxTokenTtl: required<'number', Duration>('number'),
  /** '' is the same as `local`. */
  tokenLocality: requiredOneOf('', 'local', 'global'),
  config: required('object'),
  /** Distinguishes this method, and its tokens, from deleted methods with the same name. */
  instance: required('string'),
})

export type AuthMethodData = DataOf<typeof authMethodFields>

/** Determines what a token issued by an auth method is granted. */
export interface BindingRuleData extends BoundPattern {
  readonly id: string
  readonly authMethod: string
  /** A filter expression over the verified identity; '' matches all. */
  readonly selector: string
  readonly description: string
}

/** Records that an ACL object is declared in a config file, which makes it read-only in the API. */
export interface AclOriginData {
  readonly kind: DeclaredAclKind
  /** The object's lookup key: its ID, accessor ID or name. */
  readonly id: string
  readonly name: string
  /** Position of the declaration, such as `conf/acl.hcl:4`. */
  readonly location: string
  /** Node ID of the server whose files declare it. */
  readonly server: string
}

export interface Policy extends PolicyData, Revisions {}
export interface Role extends RoleData, Revisions {}
export interface Token extends TokenData, Revisions {}
export interface AuthMethod extends AuthMethodData, Revisions {}
export interface BindingRule extends BindingRuleData, Revisions {}
export interface AclOrigin extends AclOriginData, Revisions {}
