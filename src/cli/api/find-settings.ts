import { readFileSync } from 'node:fs'
import { cosmiconfig, defaultLoaders, type Loader } from 'cosmiconfig'
import { decodeText } from '../../lib/text/decode-text.js'

/**
 * Finds the first settings file, searching upward from `from` to `to` and then in the user's configuration directory.
 * This is a separate module so that it is loaded only if a settings file may exist.
 */
export const findSettings = (
  searchPlaces: readonly string[],
  { from, to }: { readonly from: string; readonly to: string },
): ReturnType<ReturnType<typeof cosmiconfig>['search']> => {
  // No loaders for code: a .js file in the working directory must not be executed.
  const [yaml, json] = [decoding(defaultLoaders['.yaml']), decoding(defaultLoaders['.json'])]
  const loaders = { 'noExt': yaml, '.json': json, '.yaml': yaml, '.yml': yaml }
  const options = { loaders, searchPlaces: [...searchPlaces], stopDir: to, searchStrategy: 'global' as const }
  return cosmiconfig('muster', options).search(from)
}

/** cosmiconfig reads every file as UTF-8 and replaces invalid bytes. */
const decoding =
  (load: Loader): Loader =>
  (file): unknown =>
    load(file, decodeText(readFileSync(file), file))
