/*
 * ACL objects as the HTTP API returns them.
 */

export interface Meta {
  /** The declaring file and line, such as `conf/acl.hcl:4`. Absent for objects created through the API. */
  readonly Origin?: string
  readonly Hash?: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface ApiLink {
  readonly ID?: string
  readonly Name?: string
}

export interface ApiServiceIdentity {
  readonly ServiceName: string
  readonly Datacenters?: readonly string[]
}

export interface ApiNodeIdentity {
  readonly NodeName: string
  readonly Datacenter: string
}

/** The spelling depends on the agent's Consul version. */
interface ApiTemplateVariables {
  readonly Name?: string
  readonly name?: string
}

export const variableName = (variables: ApiTemplateVariables | undefined): string | undefined =>
  variables?.Name ?? variables?.name

export interface ApiTemplatedPolicy {
  readonly TemplateName: string
  readonly TemplateVariables?: ApiTemplateVariables
  readonly Datacenters?: readonly string[]
}

/** The sources of a token's or role's permissions. */
export interface Links {
  readonly Policies?: readonly ApiLink[] | null
  readonly Roles?: readonly ApiLink[] | null
  readonly ServiceIdentities?: readonly ApiServiceIdentity[] | null
  readonly NodeIdentities?: readonly ApiNodeIdentity[] | null
  readonly TemplatedPolicies?: readonly ApiTemplatedPolicy[] | null
}

export interface ApiToken extends Links, Meta {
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

export interface ApiPolicy extends Meta {
  readonly ID: string
  readonly Name: string
  readonly Description: string
  readonly Rules: string
  readonly Datacenters?: readonly string[] | null
}

export interface ApiRole extends Links, Meta {
  readonly ID: string
  readonly Name: string
  readonly Description: string
}

export interface AuthMethod extends Meta {
  readonly Name: string
  readonly Type: string
  readonly DisplayName?: string
  readonly Description?: string
  readonly MaxTokenTTL?: string
  readonly TokenLocality?: string
  readonly Config?: Readonly<Record<string, unknown>> | null
}

export interface ApiBindingRule extends Meta {
  readonly ID: string
  readonly AuthMethod: string
  readonly Description: string
  readonly BindType: string
  readonly BindName: string
  readonly BindVars?: ApiTemplateVariables
  readonly Selector: string
}

export interface ApiPolicyTemplate {
  readonly TemplateName: string
  readonly Schema: string
  readonly Template: string
  readonly Description: string
}
