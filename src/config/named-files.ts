// A config directory may hold files that the configuration names, such as a token, a certificate or a script.
import path from 'node:path'
import type { PathLookup } from './path-lookup.js'
import type { ConfigContent } from './read/content.js'
import { formValues, type ValueForm } from './read/value-forms.js'
import type { Diagnostic } from './types.js'
import { memoizeWeakly } from '../lib/data/memoize.js'

export type NamingContent = Pick<ConfigContent, 'file' | 'written' | 'referenced'>

/** A file may be any word of these, as in `sh check.sh` or `--config=check.yml`. */
const formsWithWords: ReadonlySet<ValueForm> = new Set(['args', 'command', 'join', 'listener'])
export const wordsOf = (line: string): readonly string[] => [
  line,
  ...line.split(/["']/),
  ...line.split(/unix:\/\/|[\s"'=;&|<>()`]+/),
]

interface NamedPath {
  readonly written: string
  readonly name: string
}

/** Returns the paths that a config names, and some strings that are no paths. */
export const pathsIn = memoizeWeakly((content: NamingContent): readonly NamedPath[] => {
  const paths = formValues(content.written).flatMap(({ form, path: [section], value }) => {
    const texts = [value].flat().filter(text => typeof text === 'string')
    if (formsWithWords.has(form)) return [...new Set(texts.flatMap(wordsOf))]
    if (form !== 'file' && form !== 'path') return []
    return section === 'kv' ? texts.map(text => path.resolve(path.dirname(content.file), text)) : texts
  })
  return [...paths, ...(content.referenced?.keys() ?? [])].map(written => ({
    written,
    name: path.basename(written),
  }))
})

/**
 * Removes the warnings about skipped files that the configuration names. A subdirectory counts as named if all the
 * config files in it are.
 */
export function withoutNamedFiles(
  diagnostics: readonly Diagnostic[],
  contents: () => readonly NamingContent[],
  { configFilesIn, realPath }: PathLookup,
): readonly Diagnostic[] {
  if (diagnostics.length === 0) return diagnostics
  const skipped = new Map(
    diagnostics.flatMap(({ code, at }) => (code === 'skipped-file' && at ? [[at.file, configFilesIn(at.file)]] : [])),
  )
  const byName = new Map(
    [...skipped]
      .flatMap(([file, inside = []]) => [file, ...inside])
      .map(file => [path.basename(file), new Set<string>()]),
  )
  // Plain loops, since this runs for thousands of files at each reload.
  for (const content of contents()) for (const { written, name } of pathsIn(content)) byName.get(name)?.add(written)
  const isNamed = (file: string, isFile = true): boolean =>
    [...(byName.get(path.basename(file)) ?? [])].some(named => {
      const real = realPath(named)
      // In CI, `/etc/muster/check.sh` does not exist, and is the `check.sh` next to the config files.
      return real === undefined ? isFile && named !== path.basename(named) : real === realPath(file)
    })
  return diagnostics.filter(({ code, at }) => {
    if (code !== 'skipped-file' || at === undefined) return true
    const inside = skipped.get(at.file)
    if (inside === undefined) return !isNamed(at.file)
    return !isNamed(at.file, false) && (inside.length === 0 || !inside.every(one => isNamed(one)))
  })
}
