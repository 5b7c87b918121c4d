import type { CheckDefinition, ServiceDefinition } from '../../config/index.js'
import { fieldsOf, isObject, sameData, without, type Fields } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import type { SecretValues } from '../../lib/text/secret-values.js'

/*
 * Converts a service or check that a client has read from an agent into a registration. Such a body is recognized by
 * its `Origin`; any other is left alone, so it is validated as strictly as by Consul.
 */

const serviceState = ['Origin', 'OriginAccessor', 'Service', 'ContentHash', 'Datacenter']
const checkState = ['Origin', 'StatusSince', 'Node', 'Output', 'ServiceName', 'ServiceTags', 'Type', 'Withheld']
/** The writable fields that a read of a check returns. None of them says what to check. */
const checkFields = [
  'ID',
  'CheckID',
  'Name',
  'Notes',
  'Status',
  'ServiceID',
  'Interval',
  'Timeout',
  'Expect',
  'Advisory',
]
/** Always empty in a read. */
const catalogFields = ['ExposedPort', 'Definition', 'CreateIndex', 'ModifyIndex']

const firstString = (...values: readonly unknown[]): string =>
  values.find((value): value is string => typeof value === 'string' && value !== '') ?? ''

/**
 * @param existing returns the registered service with an ID
 * @throws MusterError 400 if the check of a tag cannot be completed
 */
export function serviceFromRead(
  body: unknown,
  existing: (id: string) => ServiceDefinition | undefined,
  secrets: SecretValues,
): unknown {
  if (!isObject(body) || !('Origin' in body || 'OriginAccessor' in body)) return body
  const service = { Name: body.Service, ...without(body, ...serviceState) }
  if (!isObject(body.TagsFromChecks)) return service
  const { tagChecks = [] } = existing(firstString(body.ID, service.Name)) ?? {}
  const checks = Object.entries(body.TagsFromChecks).map(([tag, check]) => {
    const registered = tagChecks.find(one => one.tag === tag)?.check
    const label = `the check of the tag ${JSON.stringify(tag)}`
    return [tag, completeCheck(without(fieldsOf(check), 'Status'), registered, label, secrets)] as const
  })
  // A read lists the tags whose checks pass among the fixed ones.
  const isFixed = (tag: unknown): boolean => !checks.some(([checked]) => checked === tag)
  const tags = Array.isArray(body.Tags) && { Tags: body.Tags.filter(isFixed) }
  return { ...service, ...tags, TagsFromChecks: Object.fromEntries(checks) }
}

/**
 * @param existing returns the definition of the registered check with an ID
 * @throws MusterError 400 if the check cannot be completed
 */
export function checkFromRead(
  body: unknown,
  existing: (id: string) => CheckDefinition | undefined,
  secrets: SecretValues,
): unknown {
  if (!isObject(body) || !('Origin' in body || 'StatusSince' in body)) return body
  const id = firstString(body.ID, body.CheckID, body.Name)
  return completeCheck(body, existing(id), `the check ${JSON.stringify(id)}`, secrets)
}

/** A read omits what a check does. Unless the client has added that, the registered definition is retained. */
function completeCheck(
  read: Fields,
  existing: CheckDefinition | undefined,
  label: string,
  secrets: SecretValues,
): Fields {
  const unset = ['Interval', 'Timeout'].filter(key => read[key] === '')
  const check = without(read, ...checkState, ...catalogFields, ...unset)
  const hasDefinition = Object.keys(check).some(key => !checkFields.includes(key))
  if (existing === undefined) {
    if (hasDefinition) return check
    throw incomplete(`${label} has no definition, and this agent does not have it`)
  }
  // A registration would outlive the file whose secrets it holds, and then show them.
  const { written } = existing
  const masked = fieldsOf(secrets.maskAll(written))
  const needsSecrets = hasDefinition
    ? sameData(check.Expect, masked.Expect) && !sameData(masked.Expect, written.Expect)
    : !sameData(masked, written)
  if (needsSecrets) throw incomplete(`${label} has hidden values`)
  return hasDefinition ? check : { ...written, ...check }
}

const incomplete = (message: string): MusterError =>
  new MusterError('DEFINITION_INVALID', `Invalid check: ${message}`, {
    status: 400,
    hint: 'send its complete definition, with HTTP, TCP, TTL or the like',
  })
