// The responses of `/v1/acl/*`.
import type { Indexes } from './common.js'

export interface AclObjectJson extends Indexes {
  /** The declaring file and line, such as `conf/acl.hcl:4`. Absent for objects created through the API. */
  readonly Origin?: string

  readonly Hash?: string
}

export interface LinkJson {
  readonly ID?: string
  readonly Name?: string
}

export interface ServiceIdentityJson {
  readonly ServiceName: string
  readonly Datacenters?: readonly string[]
}

export interface NodeIdentityJson {
  readonly NodeName: string
  readonly Datacenter: string
}

/** The spelling depends on the agent's Consul version. */
export interface TemplateVariablesJson {
  readonly Name?: string
  readonly name?: string
}

export interface TemplatedPolicyJson {
  readonly TemplateName: string
  readonly TemplateVariables?: TemplateVariablesJson
  readonly Datacenters?: readonly string[]
}

/** The sources of a token's or role's permissions. */
export interface LinksJson {
  readonly Policies?: readonly LinkJson[] | null
  readonly Roles?: readonly LinkJson[] | null
  readonly ServiceIdentities?: readonly ServiceIdentityJson[] | null
  readonly NodeIdentities?: readonly NodeIdentityJson[] | null
  readonly TemplatedPolicies?: readonly TemplatedPolicyJson[] | null
}

export interface TokenJson extends LinksJson, AclObjectJson {
  readonly AccessorID: string
  readonly SecretID: string
  readonly Description: string
  readonly Local: boolean
  readonly BoundNode?: string
  readonly BoundDatacenter?: string
  readonly AuthMethod?: string
  readonly CreateTime: string
  readonly ExpirationTime?: string
  readonly Rules?: string
  readonly Legacy?: boolean
}

export interface PolicyJson extends AclObjectJson {
  readonly ID: string
  readonly Name: string
  readonly Description: string
  readonly Rules: string
  readonly Datacenters?: readonly string[] | null
}

export interface RoleJson extends LinksJson, AclObjectJson {
  readonly ID: string
  readonly Name: string
  readonly Description: string
}

export interface AuthMethodJson extends AclObjectJson {
  readonly Name: string
  readonly Type: string
  readonly DisplayName?: string
  readonly Description?: string
  readonly MaxTokenTTL?: string
  readonly TokenLocality?: string
  readonly Config?: Readonly<Record<string, unknown>> | null
}

export interface BindingRuleJson extends AclObjectJson {
  readonly ID: string
  readonly AuthMethod: string
  readonly Description: string
  readonly BindType: string
  readonly BindName: string
  readonly BindVars?: TemplateVariablesJson
  readonly Selector: string
}

export interface PolicyTemplateJson {
  readonly TemplateName: string
  readonly Schema: string
  readonly Template: string
  readonly Description: string
}

/** With `?expanded`, a token has its policies and roles, and the agent's ACL defaults. */
export interface ExpandedTokenJson extends TokenJson {
  readonly ExpandedPolicies?: readonly PolicyJson[]
  readonly ExpandedRoles?: readonly RoleJson[]
  readonly AgentACLDefaultPolicy: string
  readonly AgentACLDownPolicy: string
  readonly ResolvedByAgent: string
}

export interface JoinTokenJson {
  readonly ID: string
  readonly Description: string
  readonly Status: string
  readonly Server: boolean
  readonly Node: string
  readonly NodePrefix: string
  readonly Services: readonly string[]
  readonly Ephemeral: boolean
  readonly Uses: number
  readonly Used: number
  readonly CreateTime: string
  readonly ExpirationTime?: string
  readonly Origin?: string
}

/** Only the response that creates a join token has its string. */
export interface CreatedJoinTokenJson extends JoinTokenJson {
  readonly Token: string
}

export interface PermissionJson {
  readonly Resource: string
  readonly Segment?: string
  readonly Access: string
}

/** `/v1/acl/explain` */
export interface PermissionDecisionJson extends Required<PermissionJson> {
  readonly Allow: boolean
  readonly AccessorID: string
  readonly Description: string
  readonly Policy?: string
  readonly Rule?: string
  readonly DefaultPolicy?: string
  readonly GrantedBy: string
  /** Set if the token's binding denies the access. */
  readonly BoundNode?: string
  readonly BoundDatacenter?: string
}

export interface TokenDenialsJson {
  readonly AccessorID: string
  readonly Description: string
  readonly Refused: readonly (PermissionJson & { readonly Count: number; readonly LastTime: string })[]
  readonly Rules: string
  readonly Denied: readonly (PermissionJson & { readonly Policy: string; readonly Rule: string })[]
}

/** `/v1/acl/missing`: denials across the datacenter. `Unanswered` lists the servers that did not respond. */
export interface DenialReportJson {
  readonly Tokens: readonly TokenDenialsJson[]
  readonly Unanswered: readonly string[]
}
