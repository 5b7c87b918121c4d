import { localityError, localityField, type Locality } from '../../model/catalog/locality.js'
import { fieldsOf } from '../../lib/data/plain-data.js'

/*
 * Earlier releases accepted any object as `locality` in a file. An invalid one is therefore a warning and is ignored.
 */

/** Returns the warning for an invalid `locality` in a file, or undefined if it is valid. */
export function localityWarning(written: unknown): string | undefined {
  const invalidEntry = Object.entries(fieldsOf(written)).find(
    ([key, value]) => !['region', 'zone'].includes(key) || typeof value !== 'string',
  )
  const error =
    invalidEntry === undefined
      ? localityError(localityField(written).locality)
      : `locality has only the strings "region" and "zone", found ${JSON.stringify(invalidEntry[0])}`
  return error === undefined ? undefined : `${error}; the locality is ignored`
}

export const validLocality = (written: unknown): Locality | undefined =>
  written === undefined || localityWarning(written) !== undefined ? undefined : localityField(written).locality
