import type { ComponentChildren } from 'preact'
import { useMemo, useRef, useState } from 'preact/hooks'
import { isMissing, type Live } from '../live/live.js'
import { useLeaveWarning } from '../navigation.js'
import { texts } from '../texts.js'
import { useAction } from './action.js'

/** The texts of a form's inputs, by name. */
export type Fields = Readonly<Record<string, string>>

interface Edit {
  /** Only the fields that the user has typed in. */
  readonly fields: Fields
  /** The object as the user last knew it; undefined if it did not exist. */
  readonly base: Fields | undefined
}

/** A change by someone else to the object that is being edited. */
export interface Conflict {
  /** The current values of the fields that have changed; undefined if the object was deleted. */
  readonly theirs: Fields | undefined
  readonly discardEdit: () => void
  readonly acceptChange: () => void
}

export interface Draft {
  /** The stored fields, overlaid with the edits. */
  readonly values: Fields
  readonly edits: Fields
  readonly isChanged: boolean
  /** Whether the form shows what it has saved, and that is still the stored value. */
  readonly isSaved: boolean
  readonly isSaving: boolean
  /** False while the stored object is unknown or in conflict, since a write would then overwrite unseen changes. */
  readonly canSave: boolean
  readonly conflict: Conflict | undefined
  /** The error of the last save, unless a conflict explains it. */
  readonly failure: ComponentChildren
  readonly edit: (name: string, text: string) => void
  /**
   * @param write resolves with the fields as they were stored
   * @param nextLink where to go afterward, unless the user has typed more in the meantime
   */
  readonly save: (write: () => Promise<Fields>, nextLink?: string) => void
  /** Leaves the form without asking. */
  readonly leave: (link: string) => void
}

/** The response to pass for an object that the form creates. */
export const notYetCreated: Live<never> = { state: 'refused', status: 404, message: '', hint: '' }

const differing = (fields: Fields, from: Fields = {}): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([name, text]) => text !== (from[name] ?? '')))

const areEqual = (a: Fields | undefined, b: Fields | undefined): boolean =>
  a === undefined || b === undefined ? a === b : Object.keys(differing(a, b)).length === 0

/** Tracks the edits of a watched object. Edits are retained until they are saved or the user discards them. */
export function useDraft<Data>(live: Live<Data>, fieldsOf: (data: Data) => Fields): Draft {
  const { isBusy, failure, run, clearFailure } = useAction()
  const [edit, setEdit] = useState<Edit>()
  const [saved, setSaved] = useState<{ readonly fields: Fields; readonly replaces: Live<Data> }>()
  const latestEdit = useRef(edit)
  latestEdit.current = edit
  const isWatchBehind = saved?.replaces === live
  const isKnown = !isWatchBehind && (live.state === 'ready' || isMissing(live))
  // Decoding a large value on each keystroke would be slow.
  const watched = useMemo(() => (live.state === 'ready' ? fieldsOf(live.data) : undefined), [live])
  const stored = isKnown ? watched : isWatchBehind ? saved.fields : edit?.base
  const isChanged = edit !== undefined && !areEqual(edit.fields, stored ?? {})
  const leave = useLeaveWarning(isChanged ? texts.draft.leave : undefined)
  const resolve = (next: Edit | undefined): void => {
    clearFailure()
    setEdit(next)
  }
  // The watch can report this form's own write before the write has returned.
  const hasConflict = isChanged && !isBusy && !areEqual(stored, edit.base)
  return {
    values: { ...(stored ?? edit?.base), ...edit?.fields },
    edits: edit?.fields ?? {},
    isChanged,
    isSaved: saved !== undefined && !isChanged && areEqual(stored, saved.fields),
    isSaving: isBusy,
    canSave: isKnown && !isBusy && !hasConflict,
    conflict: hasConflict
      ? {
          theirs: stored && differing(stored, edit.base),
          discardEdit: () => resolve(undefined),
          acceptChange: () => resolve({ fields: edit.fields, base: stored }),
        }
      : undefined,
    failure: hasConflict ? undefined : failure,
    edit: (name, text) => {
      const fields = { ...edit?.fields, [name]: text }
      const isUndone = !isBusy && stored !== undefined && areEqual(fields, stored)
      setEdit(isUndone ? undefined : { fields, base: edit === undefined ? stored : edit.base })
    },
    save: (write, nextLink) =>
      run(async () => {
        const fields = await write()
        const typedSince = latestEdit.current === edit ? undefined : latestEdit.current
        setSaved({ fields, replaces: live })
        setEdit(typedSince && { fields: typedSince.fields, base: fields })
        if (nextLink !== undefined && typedSince === undefined) leave(nextLink)
      }),
    leave,
  }
}
