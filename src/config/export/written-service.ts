// The inverse of `complete/`: turns a definition back into the keys of a config file, without the defaults.
import { apiKeys, checkKinds, type ApiKey } from '../../checks/schema/index.js'
import { fieldsOf, sameData, type Fields } from '../../lib/data/plain-data.js'
import { durationOf } from '../../lib/time/read-duration.js'
import { definitionFields } from '../../model/catalog/service-fields.js'
import { serviceCheckIdentity } from '../complete/build-check.js'
import { buildService } from '../complete/build-service.js'
import type { CheckDefinition, ServiceDefinition } from '../types.js'

export function writtenService(service: ServiceDefinition): Fields {
  const { name, address, port, token, checks, tagChecks = [] } = service
  // The tagged addresses that follow from the address must still follow it after an edit of the file.
  const implied = buildService({ name, address, port }, [], []).taggedAddresses
  const tagged = Object.entries(service.taggedAddresses ?? {}).filter(([key, one]) => !sameData(one, implied?.[key]))
  const data: Fields = {
    ...service,
    port: service.ports === undefined ? port : 0,
    tags: service.tags.filter(tag => !tagChecks.some(one => one.tag === tag)),
    taggedAddresses: Object.fromEntries(tagged),
  }
  const fields = definitionFields.apiFields.filter(field => !sameData(data[field.key], field.default))
  return withoutEmpty({
    ...Object.fromEntries(fields.map(({ key, configKey }) => [configKey, data[key]])),
    token,
    checks: checks.map(check => ({
      // The default ID depends on the position in the list, and applications report to TTL checks by ID.
      id: check.id,
      ...writtenCheck(check, serviceCheckIdentity({}, 0, 1, service).name),
      ...(check.token !== '' && check.token !== token && { token: check.token }),
    })),
    tags_from_checks: Object.fromEntries(tagChecks.map(({ tag, check }) => [tag, writtenCheck(check, tag)])),
  })
}

export function writtenCheck({ name, notes, status, kind, written }: CheckDefinition, defaultName: string): Fields {
  // The API accepts a check with the targets of several kinds, and runs one. A file must name only that one.
  const running = checkKinds.find(one => one.name === kind.type)
  const unused = checkKinds.filter(one => one !== running && one.name !== running?.variantOf)
  const unusedTargets = new Set<string>(unused.flatMap(({ targets }) => targets))
  return withoutEmpty({
    ...(name !== defaultName && { name }),
    notes,
    ...(status !== 'critical' && { status }),
    ...fileSpelling(
      written,
      apiKeys.filter(key => !unusedTargets.has(key.name)),
    ),
  })
}

function fileSpelling(written: Fields, keys: readonly ApiKey[]): Fields {
  const result: Record<string, unknown> = {}
  for (const { name, spellings, value: type, fields } of keys) {
    const value = written[spellings[0]]
    // To the API, a duration of 0 means that the key is not set.
    const isUnset = type === 'duration' && typeof value === 'string' && (durationOf(value) ?? 0) <= 0
    if (value === undefined || isUnset) continue
    result[name] = type === 'object' ? fileSpelling(fieldsOf(value), fields) : value
  }
  return result
}

const withoutEmpty = (fields: Fields): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => !['', [], {}].some(empty => sameData(value, empty))))
