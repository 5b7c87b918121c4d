import { text } from '../../lib/data/field-values.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { lengthError } from './name-limits.js'

/** Where a node or service runs. It is stored and returned, but does not affect routing. */
export interface Locality {
  readonly region: string
  readonly zone: string
}

const maxBytes = 512

/** Reads a locality in the form of config files and of the store. Spread the result: an empty locality is omitted. */
export function localityField(value: unknown): { readonly locality?: Locality } {
  if (value === undefined) return {}
  const { region, zone } = fieldsOf(value)
  const locality = { region: text(region), zone: text(zone) }
  return locality.region === '' && locality.zone === '' ? {} : { locality }
}

/** Like {@link localityField}, for the form of the HTTP API. */
export function localityFromJson(value: unknown): { readonly locality?: Locality } {
  const { Region, Zone } = fieldsOf(value)
  return localityField({ region: Region, zone: Zone })
}

/** Returns the `Locality` field of a response, to be spread. */
export const localityJson = (locality: Locality | undefined, key = 'Locality'): Readonly<Record<string, unknown>> =>
  locality === undefined ? {} : { [key]: { Region: locality.region, Zone: locality.zone } }

export function localityError(locality: Locality | undefined): string | undefined {
  if (locality === undefined) return undefined
  if (locality.region === '') return 'zone cannot be set without region'
  return lengthError('the region', locality.region, maxBytes) ?? lengthError('the zone', locality.zone, maxBytes)
}
