import { fieldsOf } from '../../lib/data/plain-data.js'
import { localityError, localityField, type Locality } from '../../model/catalog/locality.js'
import { unusableValue } from './unusable-value.js'

/** Returns the error for an invalid `locality` in a file, or undefined if it is valid. */
export function invalidLocality(
  written: unknown,
): { readonly code: string; readonly message: string; readonly hint: string } | undefined {
  const invalidEntry = Object.entries(fieldsOf(written)).find(
    ([key, value]) => !['region', 'zone'].includes(key) || typeof value !== 'string',
  )
  const message =
    invalidEntry === undefined
      ? localityError(localityField(written).locality)
      : `locality has only the strings "region" and "zone", found ${JSON.stringify(invalidEntry[0])}`
  if (message === undefined) return undefined
  return { code: unusableValue, message, hint: 'write locality: { region: "REGION", zone: "ZONE" }, or remove it' }
}

/** A stored version of a file may have an invalid locality, which is ignored. */
export const validLocality = (written: unknown): Locality | undefined =>
  written === undefined || invalidLocality(written) !== undefined ? undefined : localityField(written).locality
