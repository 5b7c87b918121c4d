import type { Contribution } from '../combine/contribution.js'
import type { ConfigContent } from '../read/content.js'
import type { LoadedFile } from '../loaded-file.js'
import { isSetupFile } from './setup-files.js'
import type { TrackedFile } from './tracked-file.js'

/** The version of a file that is used. */
export interface VersionChoice {
  readonly file: TrackedFile
  /** Undefined if the file was never valid. */
  content: ConfigContent | undefined
  /**
   * The results of an earlier load; see {@link isCacheable}. Among thousands of files, even a look at each content
   * takes longer than the rest of a load.
   */
  cached: { readonly contribution: Contribution; readonly report: LoadedFile } | undefined
}

/** Returns a choice for each file: the previous one if its results are cached, otherwise one without content. */
export function nextChoices(files: readonly TrackedFile[], before: readonly VersionChoice[]): readonly VersionChoice[] {
  let matched = 0
  return files.map(file => {
    const known = before[matched]?.file === file ? before[matched++] : undefined
    return known?.cached !== undefined && known.content === file.newest
      ? known
      : { file, content: undefined, cached: undefined }
  })
}

export const uncached = (choices: readonly VersionChoice[]): readonly VersionChoice[] =>
  choices.filter(({ cached }) => cached === undefined)

/**
 * Whether a file affects later loads only through its declarations. Its newest content runs and is persisted, and it
 * has no diagnostics, no settings and no references to other files.
 */
export const isCacheable = ({ file, content }: VersionChoice, { diagnostics }: LoadedFile): boolean =>
  content === file.newest
  && !content.blank
  && content.settings === undefined
  && content.referenced === undefined
  && diagnostics.length + content.namedFiles.length === 0
  && file.isStored(content.text)
  && !isSetupFile(file.path)
