import { createHash } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { ConfigLoad, LoadedFile } from '../../config/index.js'
import { errorMessage, unlessThrows } from '../../lib/errors.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import type { Logger } from '../../lib/telemetry/index.js'

/**
 * Returns the data directories that the previous process may have used, the most likely first. A broken config file
 * may be the one that sets `data_dir`, while its last valid version is stored in that directory.
 * @param paths the config paths on the command line
 * @param flag the value of `-data-dir`
 */
export function previousDataDirs(
  paths: readonly string[],
  { settings, files }: ConfigLoad,
  flag: string | undefined,
): readonly string[] {
  if (flag !== undefined) return [settings?.dataDir ?? flag]
  const dataDirIn = (file: LoadedFile): string | undefined =>
    /\bdata_dir["']?\s*[:=]?\s*["']([^"'\n]+)/i.exec(file.hash === '' ? '' : (tryReadFile(file.path) ?? ''))?.[1]
  const all = [...rememberedDataDirs(paths), ...files.map(dataDirIn).reverse(), settings?.dataDir, 'muster-data']
  const existing = all.flatMap(dir => (dir !== undefined && fs.existsSync(path.join(dir, 'config')) ? dir : []))
  return [...new Set(existing)]
}

/** Like {@link previousDataDirs}, for valid files. If none of them sets `data_dir`, the one that did may be missing. */
export function usedDataDirs(
  paths: readonly string[],
  { settings, settingOrigin }: ConfigLoad,
  flag: string | undefined,
): readonly string[] {
  const isStated = (flag ?? settingOrigin('data_dir')) !== undefined
  return [...(isStated ? [] : rememberedDataDirs(paths)), settings?.dataDir ?? ''].filter(hasLastGood)
}

const hasLastGood = (dataDir: string): boolean => fs.existsSync(path.join(dataDir, 'config', 'last-good'))

/** New config paths have no record yet, but the packaged service runs in its data directory. */
const rememberedDataDirs = (paths: readonly string[]): readonly string[] =>
  [readPointer(paths) ?? '.'].filter(hasLastGood)

/**
 * Records the data directory of these config paths in the user's state directory, for a start at which the file that
 * sets it is unreadable. Removes the record if no file sets it.
 */
export function recordDataDir(paths: readonly string[], { settings, settingOrigin }: ConfigLoad, log: Logger): void {
  const dataDir = settings && settingOrigin('data_dir') && path.resolve(settings.dataDir)
  if (readPointer(paths) === dataDir) return
  try {
    const file = pointerFile(paths)
    if (dataDir === undefined) fs.rmSync(file)
    else {
      ensureFolder(path.dirname(file), 0o700)
      replaceFileSync(file, dataDir)
    }
  } catch (error) {
    // Containers often have no writable home directory.
    log.debug('cannot record the location of the data directory', { error: errorMessage(error) })
  }
}

function readPointer(paths: readonly string[]): string | undefined {
  return unlessThrows(() => fs.readFileSync(pointerFile(paths), 'utf8'))
}

/** systemd sets STATE_DIRECTORY for the packaged service. */
function pointerFile(paths: readonly string[]): string {
  const { STATE_DIRECTORY: service = '', XDG_STATE_HOME: user = '' } = process.env
  const [first = ''] = service.split(path.delimiter)
  const directory = first || path.join(user || path.join(os.homedir(), '.local/state'), 'muster')
  const id = createHash('sha256').update(JSON.stringify(paths.map(one => path.resolve(one))))
  return path.join(directory, `data-dir-${id.digest('hex').slice(0, 16)}`)
}
