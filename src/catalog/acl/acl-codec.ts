import { declaredAclKinds, bindTypes } from '../../policy/index.js'
import { isObject } from '../../lib/data/plain-data.js'
import { FieldTable, required, requiredOneOf, type FieldsOf } from '../../model/catalog/field-table.js'
import type { StoreEntry } from '../../store/index.js'
import { bytes, entryCodec, parse, revisionsOf, text, unreadable } from '../fields.js'
import type {
  AclOrigin,
  AclOriginData,
  AuthMethodData,
  BindingRule,
  BindingRuleData,
  Grants,
  PolicyData,
  RoleData,
  TokenData,
} from './types.js'

export const policyFields = new FieldTable<PolicyData>({
  id: required('string', 'ID'),
  name: required('string', 'Name'),
  description: required('string', 'Description'),
  rules: required('string', 'Rules'),
  datacenters: required('strings', 'Datacenters'),
})

const grants: FieldsOf<Grants> = {
  policies: required('strings'),
  serviceIdentities: required({ structs: { service: 'string', datacenters: 'strings' } }),
  nodeIdentities: required({ structs: { node: 'string', datacenter: 'string' } }),
  templatedPolicies: required({ structs: { template: 'string', name: 'string', datacenters: 'strings' } }),
}

const roleFields = new FieldTable<RoleData>({
  id: required('string'),
  name: required('string'),
  description: required('string'),
  ...grants,
})

const tokenFields = new FieldTable<TokenData>({
  accessor: required('string'),
  secret: required('string'),
  description: required('string'),
  ...grants,
  roles: required('strings'),
  local: required('boolean'),
  createTime: required('number'),
  expirationTime: { shape: 'number' },
  login: { shape: { struct: { method: 'string', instance: 'string' } } },
  boundNode: { shape: 'string' },
  boundDatacenter: { shape: 'string' },
  type: requiredOneOf('', 'client', 'management'),
  rules: required('string'),
})

const authMethodFields = new FieldTable<AuthMethodData>({
  name: required('string'),
  type: requiredOneOf('jwt', 'kubernetes'),
  displayName: required('string'),
  description: required('string'),
  maxTokenTtl: required('number'),
  tokenLocality: requiredOneOf('', 'local', 'global'),
  config: required('object'),
  instance: required('string'),
})

export const { encode: encodePolicy, decode: decodePolicy } = entryCodec(policyFields)
export const { encode: encodeRole, decode: decodeRole } = entryCodec(roleFields)
export const { encode: encodeToken, decode: decodeToken } = entryCodec(tokenFields)
export const { encode: encodeAuthMethod, decode: decodeAuthMethod } = entryCodec(authMethodFields)

export const encodeBindingRule = (data: BindingRuleData): Uint8Array => {
  const { id, authMethod, selector, bindType, bindName, bindVars, description } = data
  return bytes({ id, authMethod, selector, bindType, bindName, bindVars, description })
}

/** @throws MusterError CATALOG_UNREADABLE */
export function decodeBindingRule(entry: StoreEntry): BindingRule {
  const fields = parse(entry)
  // Releases up to 0.8.0 stored a rule that binds a policy under `binding`.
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
