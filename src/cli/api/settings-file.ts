import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { nearest } from '../../lib/text/nearest.js'
import type { Io } from '../output/io.js'

/** The keys of a settings file (`.musterrc`, `.musterrc.json`, `.musterrc.yaml`, or `muster` in package.json). */
export interface FileSettings {
  readonly address?: string
  readonly token?: string
  readonly tokenFile?: string
  readonly datacenter?: string
  readonly caFile?: string
  readonly caPath?: string
  readonly clientCert?: string
  readonly clientKey?: string
  readonly tlsServerName?: string
}

const fileKeys: readonly (keyof FileSettings)[] = [
  'address',
  'token',
  'tokenFile',
  'datacenter',
  'caFile',
  'caPath',
  'clientCert',
  'clientKey',
  'tlsServerName',
]

const searchPlaces = [
  'package.json',
  '.musterrc',
  '.musterrc.json',
  '.musterrc.yaml',
  '.musterrc.yml',
  '.config/musterrc',
  '.config/musterrc.json',
  '.config/musterrc.yaml',
] as const

/**
 * Quickly checks whether a settings file may exist. Loading the parser takes a fifth of a small command's run time, and
 * most users have no such file. Always true outside Linux, where the user's configuration directory differs.
 */
function mayHaveSettings({ cwd, env }: Io): boolean {
  if (process.platform !== 'linux') return true
  if (fs.existsSync(path.join(env.XDG_CONFIG_HOME ?? path.join(os.homedir(), '.config'), 'muster'))) return true
  for (let directory = cwd; ; directory = path.dirname(directory)) {
    if (searchPlaces.some(place => fs.existsSync(path.join(directory, place)))) return true
    if (directory === path.dirname(directory)) return false
  }
}

/**
 * Reads the first settings file found from the working directory upward, then in the user's configuration directory.
 * Returns empty settings if there is none.
 * @throws MusterError CLI_SETTINGS naming the file and the problem
 */
export async function readSettingsFile(io: Io): Promise<FileSettings> {
  if (!mayHaveSettings(io)) return {}
  const { findSettings } = await import('./find-settings.js')
  let found
  try {
    found = await findSettings(searchPlaces, { from: io.cwd, to: io.env.HOME ?? '/' })
  } catch (error) {
    throw new MusterError('CLI_SETTINGS', `cannot read the muster settings file: ${errorMessage(error)}`)
  }
  if (found === null || found.isEmpty === true) return {}
  const settings = found.config as unknown
  if (typeof settings !== 'object' || settings === null)
    throw new MusterError('CLI_SETTINGS', `${found.filepath}: an object with settings was expected`)
  for (const [key, value] of Object.entries(settings)) {
    if (!fileKeys.includes(key as keyof FileSettings)) {
      const near = nearest(key, fileKeys)
      throw new MusterError('CLI_SETTINGS', `${found.filepath}: unknown setting "${key}"`, {
        hint: near === undefined ? `known: ${fileKeys.join(', ')}` : `did you mean "${near}"?`,
      })
    }
    if (typeof value !== 'string') throw new MusterError('CLI_SETTINGS', `${found.filepath}: "${key}" must be a string`)
  }
  return settings
}
