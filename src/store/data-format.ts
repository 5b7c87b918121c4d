import { MusterError } from '../lib/errors.js'
import { tryParseJson, fieldsOf } from '../lib/data/plain-data.js'
import { version } from '../version.js'

/**
 * The format of everything that this version persists, in the data directory and in etcd. Raise it, and add a
 * migration, whenever an older version would misread or lose what this one writes.
 */
export const dataFormat = 2

/** The format marker: a line of JSON, stored with the data, that names its format and the version that wrote it. */
export const formatMarker = `${JSON.stringify({ format: dataFormat, muster: version })}\n`

/**
 * Validates a stored format marker, and returns true if the caller must write {@link formatMarker} because the stored
 * one is missing or names an older format.
 * @param marker undefined for new data, or data from a version that wrote no marker
 * @param subject names the data in errors, e.g. "the data directory /var/lib/muster"
 * @param file the file that holds the marker, if it is in one
 * @throws MusterError DATA_FORMAT when the format is newer than this version reads, or the marker is damaged
 */
export function markerNeedsWriting(marker: string | undefined, subject: string, file?: string): boolean {
  if (marker === undefined) return true
  const { format, muster } = fieldsOf(tryParseJson(marker))
  const location = file === undefined ? '' : ` in ${file}`
  if (typeof format !== 'number' || !Number.isInteger(format)) {
    throw new MusterError('DATA_FORMAT', `${subject} has a damaged format marker${location}`, {
      hint: `if no newer version of muster has run on this data, set ${file ?? 'the marker'} to ${formatMarker.trim()}`,
    })
  }
  if (format <= dataFormat) return format < dataFormat
  const writer = typeof muster === 'string' && /^[\w.+-]{1,40}$/.test(muster) ? `muster ${muster}` : 'a newer muster'
  // A flipped bit can also turn the number into a higher one.
  const source = file === undefined ? '' : `, according to ${file}`
  throw new MusterError(
    'DATA_FORMAT',
    `${subject} has format ${format}, written by ${writer}${source}; this version (${version}) reads formats up to ${dataFormat}`,
    { hint: `run ${writer} or later, or start on empty data and restore a snapshot from before the upgrade` },
  )
}
