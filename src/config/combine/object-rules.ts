import { sameName } from '../../lib/text/same-name.js'
import type { DeclarationProblem } from '../complete/index.js'
import { quote } from '../read/key-diagnostic.js'
import type { Settings } from '../settings.js'
import type { ObjectDefinition } from '../types.js'

/** Returns why an agent with these settings may not declare an object. */
export function objectError(
  definition: ObjectDefinition,
  { server, limits, mirror, nodeName }: Settings,
): Omit<DeclarationProblem, 'severity'> | undefined {
  const { kind, name } = definition
  if (!server)
    return {
      path: [],
      code: 'servers-only',
      message: `only servers may declare the ${kind} ${quote(name)}, and this agent is a client agent`,
      hint: 'move it to the files of the servers, or set "server" to true if this agent is one',
    }
  if (kind === 'node' && sameName(name, nodeName))
    return {
      path: ['name'],
      code: 'own-node',
      message: `${quote(name)} is the name of this server, so it cannot be an external node`,
      hint: 'choose another name, or move its services and checks to the top level of the file',
    }
  if (kind !== 'key' && kind !== 'prefix') return undefined
  if (mirror.address !== '' && mirror.kvPrefixes.some(prefix => name.startsWith(prefix)))
    return {
      path: [kind],
      code: 'mirrored-key',
      message: `the ${kind} ${quote(name)} is mirrored from Consul, and cannot be declared`,
      hint: 'list only other prefixes in "mirror.kv_prefixes"',
    }
  const size = kind === 'key' && 'value' in definition.content ? Buffer.byteLength(definition.content.value) : 0
  if (size <= limits.kvMaxValueSize) return undefined
  return {
    path: ['value'],
    code: 'too-long',
    message: `the value is ${size} bytes long, at most ${limits.kvMaxValueSize} are allowed`,
    hint: 'shorten it, or raise "limits.kv_max_value_size"',
  }
}
