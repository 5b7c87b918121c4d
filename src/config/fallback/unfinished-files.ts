import type { ConfigContent } from '../read/content.js'
import type { VersionChoice } from './version-choice.js'
import { pastEvent, type DeploymentEvent } from './deployments.js'

/** A file that is invalid or blank. Whatever the same deployment removes may have been meant to move into it. */
export interface UnfinishedFile {
  /** When it became invalid or blank. */
  readonly event: DeploymentEvent
  /** It is blank, and has not been invalid since it was last applied. */
  readonly isBlank: boolean
  readonly content?: ConfigContent
}

/** Returns the invalid and the blank files, by path. `record` is called for those that have just become so. */
export function unfinishedFiles(
  before: ReadonlyMap<string, UnfinishedFile>,
  choices: readonly VersionChoice[],
  record: () => DeploymentEvent,
): Map<string, UnfinishedFile> {
  const files = new Map<string, UnfinishedFile>()
  for (const { file, content } of choices) {
    const { path, newest, candidate } = file
    if (content === newest && !newest.blank) continue
    const known = before.get(path)
    if (content !== candidate)
      files.set(path, { event: known?.isBlank === false ? known.event : record(), isBlank: false, content: newest })
    // An invalid file is blank or incomplete for a moment when it is overwritten, which does not fix it.
    else if (known !== undefined) files.set(path, known)
    else if (newest.blank) files.set(path, { event: file.isStored(newest.text) ? pastEvent : record(), isBlank: true })
  }
  return files
}
