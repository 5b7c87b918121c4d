// The setup files are those that the package and `muster init` write. On a machine that was set up with `init` or
// `join`, their settings stay in force when they go missing, as after `rsync --delete`.
import { createHash } from 'node:crypto'
import path from 'node:path'
import { fieldsOf, isObject, without, type Fields } from '../../../lib/data/plain-data.js'
import { tryStat } from '../../../lib/fs/file-signature.js'
import { platform } from '../../../lib/platform/index.js'
import { shellWord } from '../../../lib/text/shell-word.js'
import { initFileName } from '../../../model/cluster-init.js'
import { merge, type SettingsSource } from '../../combine/merge.js'
import type { AgentProcess } from '../../disk/disk.js'
import type { ConfigContent } from '../../read/content.js'
import type { Diagnostic } from '../../types.js'
import type { PreviousSettings, Setup } from './previous-settings.js'

const packageFiles = ['0-consul-version.json5', '00-agent.json5']
const fileNames: Readonly<Record<Setup, readonly string[]>> = {
  none: [],
  join: packageFiles,
  init: [...packageFiles, initFileName],
}

export const isSetupFile = (file: string, setup: Setup = 'init'): boolean =>
  fileNames[setup].includes(path.basename(file))

/**
 * Whether a file belongs to a deployment, which may delete it whatever its name. `muster init` writes to the first
 * directory, so that directory never counts.
 */
export const isDeployedFile = (file: string, { paths, deployed }: AgentProcess): boolean =>
  deployed.some(directory => directory !== paths[0] && path.resolve(directory) === path.resolve(file, '..'))

/** The setup files in a record, whether they were missing or not. */
export const setupFilesIn = (record: PreviousSettings | undefined): PreviousSettings['files'] =>
  [...(record?.missing ?? []), ...(record?.files ?? [])].filter(file => isSetupFile(file.path))

/** An operator may have given the name to another file. */
export const isInitFile = ({ file, settings }: ConfigContent): boolean =>
  path.basename(file) === initFileName && (settings?.encrypt ?? settings?.acl) !== undefined

/** Returns where a recorded file belongs now, since the config paths on the command line may have changed. */
export function currentPath(file: string, roots: readonly string[]): string {
  const name = path.basename(file)
  const all = roots.map(root => (tryStat(root)?.isDirectory() === true ? path.join(root, name) : root))
  const named = all.filter(one => path.basename(one) === name)
  return (
    named.find(one => path.resolve(one) === path.resolve(file)) ?? named.find(one => tryStat(one)) ?? named[0] ?? file
  )
}

/** The settings of a missing file that are in use. */
export interface RetainedSettings extends SettingsSource {
  readonly content: ConfigContent
}

/** Returns the settings of missing files that neither `others` nor a later missing file states. */
export function retainedSettings(
  missing: readonly ConfigContent[],
  others: readonly SettingsSource[],
): readonly RetainedSettings[] {
  const retained: RetainedSettings[] = []
  for (const content of missing.toReversed()) {
    // Declared ACL objects end with their file, like services, so that a revoked one never returns.
    const own = { ...content.settings, acl: without(fieldsOf(content.settings?.acl), 'declared') }
    const value = unstated(own, merge([...retained, ...others]).value)
    if (value !== undefined)
      retained.unshift({ content, value, locate: (at, pointsAt) => content.locate(at, pointsAt) })
  }
  return retained
}

function unstated(own: Fields, stated: Fields): Fields | undefined {
  const entries = Object.entries(own).flatMap(([key, value]) => {
    const rest = isObject(value)
      ? unstated(value, fieldsOf(stated[key]))
      : Object.hasOwn(stated, key)
        ? undefined
        : value
    return rest === undefined ? [] : [[key, rest] as const]
  })
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

export const copiesDirectory = (dataDir: string): string => path.resolve(dataDir, 'config', 'setup')

/** The name depends on the text, because two config directories may have files of one name. */
export const copyPath = (dataDir: string, file: string, text: string): string =>
  path.join(
    copiesDirectory(dataDir),
    `${createHash('sha256').update(text).digest('hex').slice(0, 8)}-${path.basename(file)}`,
  )

export function retainedWarning({ content: { file, text }, value }: RetainedSettings, dataDir: string): Diagnostic {
  const paths = [copyPath(dataDir, file, text), path.resolve(file)].map(shellWord).join(' ')
  const hasToken = fieldsOf(fieldsOf(value.acl).tokens).master !== undefined
  return {
    severity: 'warning',
    code: 'settings-retained',
    at: { file, line: 1, column: 1 },
    message: `${file} is missing, so the agent retains its settings for ${Object.keys(value).join(', ')}`,
    hint:
      `restore it with "${platform.advice.restorePrivateFile} ${paths}", and exclude it from your deployment`
      + (hasToken ? '; if you have deleted its management token, also replace initial_management in it' : ''),
  }
}
