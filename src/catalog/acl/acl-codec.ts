import { declaredAclKinds, bindTypes } from '../../policy/index.js'
import { isObject } from '../../lib/data/plain-data.js'
import type { StoreEntry } from '../../store/index.js'
import { bytes, entryCodec, parse, revisionsOf, text, unreadable } from '../fields.js'
import {
  type AclOrigin,
  type AclOriginData,
  type BindingRule,
  type BindingRuleData,
  policyFields,
  roleFields,
  tokenFields,
  authMethodFields,
} from './types.js'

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
