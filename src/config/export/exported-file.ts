import JSON5 from 'json5'
import { mapping, runInSlices } from '../../lib/async/in-slices.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { SecretMask } from '../../lib/text/secret-values.js'
import { isFromClientLibrary } from '../../model/catalog/client-library.js'
import type { DefinitionLimits } from '../complete/problem.js'
import { defineService } from '../foreign-service.js'
import { requiresExpansionLine } from '../read/expand.js'
import type { ServiceDefinition } from '../types.js'
import { SecretReferences } from './secret-references.js'
import { writtenService } from './written-service.js'

/** An export yields to the event loop only between services, so this bounds how long it blocks the agent. */
const maxExportedServiceBytes = 32 * 1024

/** The API accepts more than a file does. The reason quotes no value, since the value may be a secret. */
export function whyNotExportable(service: ServiceDefinition, limits: DefinitionLimits): string | undefined {
  // With the client's metadata key in a file, the application would deregister the file's service. Without the key, it
  // would stop its heartbeats, and later override the file.
  if (isFromClientLibrary(service))
    return 'an application registers and deregisters it with the Node.js client; to use a file instead, remove the call of register() and write the definition yourself'
  if (service.mesh !== undefined) return 'a file would lose its Proxy and Connect fields; register it without them'
  const fields = writtenService(service)
  if (Buffer.byteLength(JSON.stringify(fields, undefined, 2)) > maxExportedServiceBytes)
    return `its definition is larger than ${maxExportedServiceBytes / 1024} KiB; write its file yourself`
  const {
    definition,
    diagnostics: [first],
  } = defineService(fields, written => written, limits, 1)
  if (definition !== undefined) return undefined
  return `${first?.key ?? 'it'} is not valid in a file (${first?.code ?? 'bad-value'}); register it with a valid value`
}

/**
 * Returns a JSON5 file that declares the services, and the variables that it refers to.
 * @param expansion of the agent that will read the file
 */
export async function exportedFile(
  services: readonly ServiceDefinition[],
  expansion: { readonly expandsEnv: boolean; readonly secrets: SecretMask },
): Promise<{ readonly text: string; readonly variables: readonly string[] }> {
  const references = new SecretReferences(expansion.secrets)
  const forms = await runInSlices(
    mapping(
      services,
      service => {
        const plain = writtenService(service)
        const rewritten = references.rewrite(plain)
        return { plain, rewritten, differs: !sameData(plain, rewritten) }
      },
      1,
    ),
  )
  const { variables } = references
  const needsExpansion = variables.length > 0 || (expansion.expandsEnv && forms.some(({ differs }) => differs))
  const entries = await runInSlices(
    mapping(forms, ({ plain, rewritten }) => listEntry(needsExpansion ? rewritten : plain), 1),
  )
  const body = `{\n  services: [\n${entries.join('')}  ],\n}`
  return { text: needsExpansion ? `${requiresExpansionLine}\n${body}\n` : `${body}\n`, variables }
}

const listEntry = (service: unknown): string =>
  `${JSON5.stringify(service, { space: 2, quote: '"' }).replace(/^/gm, '    ')},\n`
