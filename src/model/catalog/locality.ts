import { FieldTable, type Field } from './field-table.js'
import { lengthError } from './name-limits.js'

/** Where a node or service runs. Only `dns_config.prefer` acts on it. */
export interface Locality {
  readonly region: string
  readonly zone: string
}

const maxBytes = 512

export const localityDescription: Field<Locality> = {
  api: 'Locality',
  shape: { struct: { region: 'string', zone: 'string' } },
  omitIf: { region: '', zone: '' },
  unselectable: true,
}

const table = new FieldTable<{ readonly locality?: Locality }>({ locality: localityDescription })

/** Reads a locality in the form of config files and of the store. Spread the result: an empty locality is omitted. */
export const localityField = (locality: unknown): { readonly locality?: Locality } => table.read({ locality })

/** Returns the `Locality` field of a response, to be spread. */
export const localityJson = (locality: Locality | undefined): Readonly<Record<string, unknown>> =>
  locality === undefined ? {} : table.toApi({ locality })

export function localityError(locality: Locality | undefined): string | undefined {
  if (locality === undefined) return undefined
  if (locality.region === '') return 'zone cannot be set without region'
  return lengthError('the region', locality.region, maxBytes) ?? lengthError('the zone', locality.zone, maxBytes)
}
