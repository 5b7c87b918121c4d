import { defaultPriority } from '../../../model/catalog/service-fields.js'
import type { ServiceDefinition } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'
import { isPrintable } from '../../../lib/text/printable.js'
import { sameName } from '../../../lib/text/same-name.js'

type FieldValues = Readonly<Record<string, readonly (string | undefined)[]>>

/**
 * Rejects a service that would let an image add lines to a rendered file, or take the traffic of other instances.
 * @throws MusterError
 */
export function assertHarmless(service: ServiceDefinition): void {
  const { name, checks, tagChecks = [], ports = [], locality, priority = defaultPriority } = service
  const tagged = service.taggedAddresses ?? {}
  const words: FieldValues = {
    'the service ID': [service.id],
    'a check ID': checks.map(check => check.id),
    'the address': [service.address, service.socketPath],
    'a tagged address': Object.entries(tagged).flatMap(([tag, { address }]) => [tag, address]),
  }
  const lines: FieldValues = {
    'the name': [name],
    ...words,
    'the kind': [service.kind],
    'a tag': [...service.tags, ...tagChecks.map(({ tag }) => tag)],
    'the metadata': Object.entries(service.meta).flat(),
    'a port name': ports.map(port => port.name),
    'the locality': [locality?.region, locality?.zone],
    'a check name': checks.map(check => check.name),
  }
  reject(lines, char => !isPrintable(char), 'a control character', 'remove it from the label')
  reject(words, char => /\s/.test(char), 'a blank', 'remove it; the default ID contains the name, so set muster.id')
  if (sameName(name, 'consul'))
    throw new MusterError('reserved-name', 'the service name "consul" belongs to the servers', {
      hint: 'set muster.name to another name, or muster.ignore to true',
    })
  if (priority < defaultPriority)
    throw new MusterError('bad-label', `priority is ${priority}; a container may use ${defaultPriority} or more`, {
      hint: 'give the other instances a higher number instead',
    })
}

/** Names the character and not the value, which may be long or secret. */
function reject(fields: FieldValues, isBad: (char: string) => boolean, kind: string, hint: string): void {
  for (const [field, values] of Object.entries(fields)) {
    const found = values
      .join('')
      .match(/[^!-~]/gu)
      ?.find(isBad)
    if (found === undefined) continue
    const code = found.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
    throw new MusterError('bad-label', `${field} contains ${kind} (U+${code})`, { hint })
  }
}
