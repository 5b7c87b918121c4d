import type { JwtConfig } from '../../policy/index.js'
import { isObject, type Fields } from '../../lib/data/plain-data.js'
import type { VerifiedIdentity } from './identity.js'
import { loginFailed } from './errors.js'

/**
 * Builds an identity from the auth method's claim mappings. Skips missing claims.
 * @throws MusterError ACL_LOGIN_FAILED if a claim is not a string, number, boolean or list of those
 */
export function identityOfClaims(claims: Fields, config: Pick<JwtConfig, 'claims' | 'listClaims'>): VerifiedIdentity {
  const values = mapClaims(claims, config.claims, claimToString)
  const lists = mapClaims(claims, config.listClaims, (value, claim) =>
    (Array.isArray(value) ? value : [value]).map(one => claimToString(one, claim)),
  )
  return {
    selectable: { value: Object.fromEntries(values), list: Object.fromEntries(lists) },
    variables: new Map([...values].map(([name, value]) => [`value.${name}`, value])),
  }
}

function mapClaims<Value>(
  claims: Fields,
  mappings: ReadonlyMap<string, string>,
  read: (value: unknown, claim: string) => Value,
): ReadonlyMap<string, Value> {
  const found = new Map<string, Value>()
  for (const [claim, name] of mappings) {
    const value = claimAt(claims, claim)
    if (value !== undefined && value !== null) found.set(name, read(value, claim))
  }
  return found
}

/** Looks up a claim by name or by JSON pointer: `/project/name`, `/groups/0`. */
function claimAt(claims: Fields, claim: string): unknown {
  if (!claim.startsWith('/')) return childAt(claims, claim)
  return claim
    .slice(1)
    .split('/')
    .map(part => part.replaceAll('~1', '/').replaceAll('~0', '~'))
    .reduce<unknown>(childAt, claims)
}

function childAt(value: unknown, key: string): unknown {
  if (Array.isArray(value)) return /^\d+$/.test(key) ? (value as readonly unknown[])[Number(key)] : undefined
  return isObject(value) && Object.hasOwn(value, key) ? value[key] : undefined
}

function claimToString(value: unknown, claim: string): string {
  switch (typeof value) {
    case 'string':
      return value
    case 'number':
      return String(Math.trunc(value))
    case 'boolean':
      return String(value)
    default:
      throw loginFailed(
        `error converting claim '${claim}' to string from unknown type ${Array.isArray(value) ? '[]interface {}' : 'map[string]interface {}'}`,
      )
  }
}
