import { Struct, toText, type Iteration } from '../../lib/go-template/index.js'
import { printable } from '../../lib/text/printable.js'
import { stringField } from './queries/catalog-values.js'

/** The fields that identify an element, for each type that a query returns. Values are never among them. */
const identifyingFields: Readonly<Record<string, readonly string[]>> = {
  '*dependency.HealthService': ['ID', 'Node'],
  '*dependency.CatalogSnippet': ['Name'],
  '*dependency.CatalogNodeService': ['ID'],
  '*dependency.Node': ['Node'],
  '*dependency.KeyPair': ['Path'],
  '*api.HealthCheck': ['CheckID'],
}

/** Only the innermost ranges are named. */
const maxNamed = 3

const quote = (bytes: string): string =>
  // A part of a secret would not be recognized and masked.
  bytes.length > 1024 ? `(${bytes.length} bytes)` : printable(JSON.stringify(toText(bytes)))

function identify({ key, element }: Iteration): string {
  const fields =
    element instanceof Struct
      ? (identifyingFields[element.type] ?? []).map(name => `${name} ${quote(stringField(element, name))}`)
      : []
  return (typeof key === 'string' ? [`key ${quote(key)}`, ...fields] : fields).join(', ')
}

/** A suffix for an error's message that names the current range elements. `redacted` has their positions only. */
export function describeIterations(iterations: readonly Iteration[]): { text: string; redacted: string } {
  const describe = (name: (iteration: Iteration) => string): string =>
    iterations
      .slice(-maxNamed)
      .toReversed()
      .map((one, depth) => `${depth === 0 ? '; in' : ' of'} range element ${one.position}${name(one)}`)
      .join('')
  return { text: describe(one => (identify(one) === '' ? '' : ` (${identify(one)})`)), redacted: describe(() => '') }
}
