import {
  declaredAclKinds,
  bindTypes,
  type NodeIdentity,
  type ServiceIdentity,
  type TemplatedPolicy,
} from '../../policy/index.js'
import { milliseconds } from '../../lib/time/duration.js'
import { objectsOf, isObject, type Fields } from '../../lib/data/plain-data.js'
import type { StoreEntry } from '../../store/index.js'
import { bytes, list, number, parse, revisionsOf, text, unreadable } from '../fields.js'
import type {
  AclOrigin,
  AclOriginData,
  AuthMethod,
  AuthMethodData,
  BindingRule,
  BindingRuleData,
  Grants,
  LoginSource,
  Policy,
  PolicyData,
  Role,
  RoleData,
  Token,
  TokenData,
} from './types.js'

export const encodePolicy = ({ id, name, description, rules, datacenters }: PolicyData): Uint8Array =>
  bytes({ id, name, description, rules, datacenters })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodePolicy(entry: StoreEntry): Policy {
  const fields = parse(entry)
  return {
    id: text(fields.id),
    name: text(fields.name),
    description: text(fields.description),
    rules: text(fields.rules),
    datacenters: list(fields.datacenters),
    ...revisionsOf(entry),
  }
}

export const encodeRole = ({ id, name, description, ...grants }: RoleData): Uint8Array =>
  bytes({ id, name, description, ...grantsOf(grants) })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeRole(entry: StoreEntry): Role {
  const fields = parse(entry)
  return {
    id: text(fields.id),
    name: text(fields.name),
    description: text(fields.description),
    ...readGrants(fields),
    ...revisionsOf(entry),
  }
}

export function encodeToken(data: TokenData): Uint8Array {
  const { accessor, secret, description, roles, local, createTime, expirationTime, login, type, rules } = data
  const times = { createTime, expirationTime }
  return bytes({ accessor, secret, description, ...grantsOf(data), roles, local, ...times, login, type, rules })
}

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeToken(entry: StoreEntry): Token {
  const fields = parse(entry)
  const login = isObject(fields.login) ? readLogin(fields.login) : undefined
  return {
    accessor: text(fields.accessor),
    secret: text(fields.secret),
    description: text(fields.description),
    ...readGrants(fields),
    roles: list(fields.roles),
    local: fields.local === true,
    createTime: number(fields.createTime, 0),
    ...(typeof fields.expirationTime === 'number' && { expirationTime: fields.expirationTime }),
    ...(login !== undefined && { login }),
    type: fields.type === 'client' || fields.type === 'management' ? fields.type : '',
    rules: text(fields.rules),
    ...revisionsOf(entry),
  }
}

export function encodeAuthMethod(data: AuthMethodData): Uint8Array {
  const { name, type, displayName, description, maxTokenTtl, tokenLocality, config, instance } = data
  return bytes({ name, type, displayName, description, maxTokenTtl, tokenLocality, config, instance })
}

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeAuthMethod(entry: StoreEntry): AuthMethod {
  const fields = parse(entry)
  const locality = fields.tokenLocality
  return {
    name: text(fields.name),
    type: fields.type === 'kubernetes' ? 'kubernetes' : 'jwt',
    displayName: text(fields.displayName),
    description: text(fields.description),
    maxTokenTtl: milliseconds(number(fields.maxTokenTtl, 0)),
    tokenLocality: locality === 'local' || locality === 'global' ? locality : '',
    config: isObject(fields.config) ? fields.config : {},
    instance: text(fields.instance),
    ...revisionsOf(entry),
  }
}

/**
 * Earlier releases read an unknown bind type as `service`, which would grant the wrong permissions. A rule that binds a
 * policy is therefore stored under `binding`, and they see one that binds a role which does not exist.
 */
export const encodeBindingRule = (data: BindingRuleData): Uint8Array => {
  const { id, authMethod, selector, bindType, bindName, bindVars, description } = data
  const binding = { bindType, bindName, bindVars }
  const isPolicy = bindType === 'policy' || bindType === 'templated-policy'
  return bytes({
    id,
    authMethod,
    selector,
    ...(isPolicy ? { bindType: 'role', bindName: id, binding } : binding),
    description,
  })
}

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeBindingRule(entry: StoreEntry): BindingRule {
  const fields = parse(entry)
  const { bindType, bindName, bindVars } = isObject(fields.binding) ? fields.binding : fields
  return {
    id: text(fields.id),
    authMethod: text(fields.authMethod),
    selector: text(fields.selector),
    bindType: bindTypes.find(type => type === bindType) ?? 'role',
    bindName: text(bindName),
    ...(isObject(bindVars) && { bindVars: { name: text(bindVars.name) } }),
    description: text(fields.description),
    ...revisionsOf(entry),
  }
}

export const encodeAclOrigin = ({ kind, id, name, location, server }: AclOriginData): Uint8Array =>
  bytes({ kind, id, name, place: location, server })

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeAclOrigin(entry: StoreEntry): AclOrigin {
  const fields = parse(entry)
  const kind = declaredAclKinds.find(known => known === fields.kind)
  if (kind === undefined) throw unreadable(entry.key, 'is about an unknown kind of object', undefined)
  return {
    kind,
    id: text(fields.id),
    name: text(fields.name),
    location: text(fields.place),
    server: text(fields.server),
    ...revisionsOf(entry),
  }
}

const grantsOf = ({ policies, serviceIdentities, nodeIdentities, templatedPolicies }: Grants): Grants => ({
  policies,
  serviceIdentities,
  nodeIdentities,
  templatedPolicies,
})

const readGrants = (fields: Fields): Grants => ({
  policies: list(fields.policies),
  serviceIdentities: objectsOf(fields.serviceIdentities).map((one): ServiceIdentity => ({
    service: text(one.service),
    datacenters: list(one.datacenters),
  })),
  nodeIdentities: objectsOf(fields.nodeIdentities).map((one): NodeIdentity => ({
    node: text(one.node),
    datacenter: text(one.datacenter),
  })),
  templatedPolicies: objectsOf(fields.templatedPolicies).map((one): TemplatedPolicy => ({
    template: text(one.template),
    name: text(one.name),
    datacenters: list(one.datacenters),
  })),
})

const readLogin = (fields: Fields): LoginSource => ({ method: text(fields.method), instance: text(fields.instance) })
