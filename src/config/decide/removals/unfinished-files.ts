import { eventAt, isRecent, pastEvent, type Moment } from '../deployment.js'
import { isRejected, type Choice, type Choices } from '../versions.js'
import type { UnfinishedFile, UnfinishedFiles } from './entry-state.js'

export function unfinishedFiles(before: UnfinishedFiles, choices: Choices, moment: Moment): UnfinishedFiles {
  const files = new Map<string, UnfinishedFile>()
  for (const choice of choices.filter(mayBeUnfinished)) {
    const { path, content } = choice.file
    const known = before.get(path)
    if (isRejected(choice)) {
      files.set(path, { event: known?.isBlank === false ? known.event : eventAt(moment), isBlank: false, content })
    } else if (choice.isTurnedOff) {
      continue
    } else if (known !== undefined) {
      // An invalid file is blank or incomplete for a moment when it is overwritten, which does not fix it.
      files.set(path, known)
    } else if (content.blank) {
      const wasBlank = choice.stored?.text === content.text
      files.set(path, { event: wasBlank ? pastEvent : eventAt(moment), isBlank: true })
    }
  }
  return files
}

const mayBeUnfinished = ({ file: { content }, chosen }: Choice): boolean => chosen?.content !== content || content.blank

/**
 * Returns a blank file into which agent settings may have moved, if this load finds that any are gone.
 * @param heldBy the file that held the settings after the last load
 */
export function blankFileIn(files: UnfinishedFiles, heldBy: string | undefined, moment: Moment): string | undefined {
  for (const [path, { isBlank, event }] of files)
    if (path === heldBy || (isBlank && isRecent(event, moment))) return path
  return undefined
}
