import type { Contribution } from '../combine/contribution.js'
import type { ConfigContent } from '../read/content.js'
import type { LoadedFile } from '../loaded-file.js'
import type { TrackedFile } from './tracked-file.js'

/** The version of a file that is used. */
export interface VersionChoice {
  readonly file: TrackedFile
  /** Undefined if the file was never valid. */
  content: ConfigContent | undefined
  /**
   * What `reportFiles` has retained from an earlier load. Among thousands of files, even a look at each content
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
