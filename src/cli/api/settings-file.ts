import { MusterError, errorMessage } from '../../lib/errors.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import type { Io } from '../output/io.js'
import { findSettings } from './find-settings.js'

/** The keys of a settings file (`.musterrc`, `.musterrc.json`, `.musterrc.yaml`, or `muster` in package.json). */
const fileKeys = [
  'address',
  'token',
  'tokenFile',
  'datacenter',
  'caFile',
  'caPath',
  'clientCert',
  'clientKey',
  'tlsServerName',
] as const

export type FileSettings = Readonly<Partial<Record<(typeof fileKeys)[number], string>>>

/**
 * Reads the first settings file found from the working directory upward, then in the user's configuration directory.
 * Returns empty settings if there is none.
 * @throws MusterError CLI_SETTINGS naming the file and the problem
 */
export async function readSettingsFile(io: Io): Promise<FileSettings> {
  let found
  try {
    found = await findSettings(io)
  } catch (error) {
    throw new MusterError('CLI_SETTINGS', `cannot read the muster settings file: ${errorMessage(error)}`)
  }
  if (found === undefined) return {}
  const { file, content: settings } = found
  if (typeof settings !== 'object' || settings === null)
    throw new MusterError('CLI_SETTINGS', `${file}: an object with settings was expected`)
  for (const [key, value] of Object.entries(settings)) {
    if (!fileKeys.some(known => known === key)) {
      const near = nearest(key, fileKeys)
      throw new MusterError('CLI_SETTINGS', `${file}: unknown setting "${key}"`, {
        hint: near === undefined ? `known: ${fileKeys.join(', ')}` : didYouMean(near),
      })
    }
    if (typeof value !== 'string') throw new MusterError('CLI_SETTINGS', `${file}: "${key}" must be a string`)
  }
  return settings
}
