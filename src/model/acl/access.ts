import type { NodeBinding } from './node-binding.js'
import { MusterError } from '../../lib/errors.js'

/** ACL resources with names. A rule applies to one name or to a prefix. */
export type NamedResource = 'agent' | 'event' | 'key' | 'node' | 'query' | 'service' | 'session'
/** ACL resources without names. */
export type WholeResource = 'acl' | 'keyring' | 'mesh' | 'operator'
/** All ACL resources. Intention permissions derive from service rules. */
export type Resource = NamedResource | WholeResource | 'intention'

/** Access levels in ascending order; each includes the previous ones. `list` applies only to keys. */
export type Access = 'read' | 'list' | 'write'

/** Makes ACL decisions for a token. Names are case-sensitive. */
export interface AclAuthorizer {
  /** Changes when any rule does. Equal fingerprints imply equal permissions. */
  readonly fingerprint: string
  /** Set for a bound token. `allows` applies it, but cannot tell on which node a service is. */
  readonly binding: NodeBinding | undefined
  /** Omit `name` for resources without names; pass '' for an entry that has no name. */
  allows(resource: Resource, access: Access, name?: string): boolean
  /** Whether the access is allowed for at least one name. */
  allowsSome(resource: NamedResource | 'intention', access: Access): boolean
  /** Whether the access is allowed for every name that starts with `prefix`. */
  allowsAll(resource: NamedResource | 'intention', access: Access, prefix?: string): boolean
  /**
   * Whether a service may be written as `name` while another `spelling` of it is registered, which DNS treats as the
   * same service. A rule for exactly `name` covers every spelling that no rule denies.
   */
  allowsSpelling(name: string, spelling: string): boolean
  /** Returns a fingerprint that is equal for all tokens with the same read access to these resources. */
  view(...resources: readonly NamedResource[]): string
}

/** The identity and permissions behind a request or RPC. */
export interface Caller {
  /** The request's token or the agent's default token; '' for none. Never logged or displayed. */
  readonly secret: string
  readonly token: { readonly accessor: string } | undefined
  readonly authorizer: AclAuthorizer
  /** True if ACLs are disabled: everything is allowed and checks can be skipped. */
  readonly unrestricted: boolean
  /** No server could be reached to resolve the token, so `acl.down_policy` decides. */
  readonly unresolved?: true
  /** A server has decided on this one request. The token stays there, so `secret` is ''. */
  readonly isDecided?: true
  /** Set if the request has the agent's local credential. `tokenless` is what it could do without. */
  readonly local?: { readonly tokenless: AclAuthorizer | undefined }
}

/** Whether the caller has sent a token, or has the default token of its agent. */
export const hasToken = ({ secret, isDecided }: Pick<Caller, 'secret' | 'isDecided'>): boolean =>
  secret !== '' || isDecided === true

/** A required permission. `Request` is what is known of the request or RPC at the time of the check. */
export interface Requirement<Request> {
  readonly resource: Resource
  readonly access: Access
  /** Returns the resource name. Omitted for resources without names. */
  readonly name?: (request: Request) => string
  /** Consul's response to a denial, if it is not 403 `Permission denied`. */
  readonly denial?: { readonly message: string; readonly status?: number }
}

/**
 * The access requirement of a request or RPC. `checkedByHandler`: the handler checks permissions itself, because they
 * depend on the request or on state; the string explains how. `nothing`: open to anyone who can reach the port.
 */
export type Requirements<Request> = Requirement<Request> | 'nothing' | { readonly checkedByHandler: string }

/**
 * How a response is filtered: it contains only those entries of the listed resources that the caller may read.
 * `secrets`: callers with ACL write permission see more. `nothing`: no filtering beyond the request's own
 * requirement.
 */
export type ResultFilter = readonly (NamedResource | 'secrets')[] | 'nothing'

/** Entries that a filtered read asks for. Without `name`, they may have any name. */
export interface RequestedRead {
  readonly resource: NamedResource
  readonly name?: string | undefined
  readonly isPrefix?: boolean
  /** The request is for one name that the caller must not learn, so no rule can be suggested. */
  readonly isHidden?: boolean
}

/** Prefix of all built-in ACL IDs. Other IDs must not start with it. */
export const reservedPrefix = '00000000-0000-0000-0000-0000000000'
/** Accessor of the anonymous token, which applies to requests without a token. */
export const anonymousAccessor = `${reservedPrefix}02`

/** Whether a request has failed because of its token or its permissions. */
export const isAclError = (error: unknown): error is MusterError =>
  error instanceof MusterError && error.code.startsWith('ACL_')
