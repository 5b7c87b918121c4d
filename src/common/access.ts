/** What rules are about that has names: each rule holds for one name, or for all that begin with a text. */
export type NamedResource = 'agent' | 'event' | 'key' | 'node' | 'query' | 'service' | 'session'
/** What rules are about as a whole. */
export type WholeResource = 'acl' | 'keyring' | 'mesh' | 'operator'
/** All that may be asked about. Rights on intentions come from rules of services. */
export type Resource = NamedResource | WholeResource | 'intention'

/** What one may do with a resource, the lesser first; each includes those before it. `list` is known of keys alone. */
export type Access = 'read' | 'list' | 'write'

/** Says what somebody may do. Names are compared as they are, letter case included. */
export interface Decisions {
  /** Changes when any rule does. Equal fingerprints imply equal permissions. */
  readonly fingerprint: string
  /** Whether an access is allowed; `name` is left out for whole resources, and '' for what has no name. */
  allows(resource: Resource, access: Access, name?: string): boolean
  /** Whether an access is allowed to any name at all. */
  allowsSome(resource: NamedResource | 'intention', access: Access): boolean
  /** Whether an access is allowed to all names that begin with `prefix`, whatever they are. */
  allowsAll(resource: NamedResource | 'intention', access: Access, prefix?: string): boolean
  /** The same for all who may read the same things of some resources, whatever else they may. */
  view(...resources: readonly NamedResource[]): string
}

/** Whose request or call it is, and what they may do. */
export interface Caller {
  /** What it brought, or the agent's default token; '' for none. Never logged or shown. */
  readonly secret: string
  readonly token: { readonly accessor: string } | undefined
  readonly authorizer: Decisions
  /** Access control is off: everything is allowed, and nobody need ask. */
  readonly unrestricted: boolean
  /** No server could be reached to resolve the token, so `acl.down_policy` decides. */
  readonly unresolved?: true
}

/** A right that is needed. `Asked`: what is known of a request or a call when the right is looked at. */
export interface Need<Asked> {
  readonly resource: Resource
  readonly access: Access
  /** Of what it is needed; left out where the resource is asked about as a whole. */
  readonly name?: (asked: Asked) => string
  /** How Consul refuses it, where that is not 403 `Permission denied`. */
  readonly refusal?: { readonly message: string; readonly status?: number }
}

/**
 * What a request or a call needs before it is answered. `decidedInside`: what it needs depends on what it brings or on
 * the state, and the reason says how; its handler asks the caller. `nothing`: whoever reaches the port may ask it.
 */
export type Needs<Asked> = Need<Asked> | 'nothing' | { readonly decidedInside: string }

/**
 * What an answer is filtered by: it holds entries of these resources, and of them only those that the caller may read.
 * `secrets`: those who may change access rules see more of it than others. `nothing secret`: it holds nothing that
 * needs more than the request does.
 */
export type Shows = readonly (NamedResource | 'secrets')[] | 'nothing secret'

/** Prefix of all builtin ids of access control. Other ids must not begin with it. */
export const reservedPrefix = '00000000-0000-0000-0000-0000000000'
/** Accessor of the anonymous token, which applies to requests without a token. */
export const anonymousAccessor = `${reservedPrefix}02`
