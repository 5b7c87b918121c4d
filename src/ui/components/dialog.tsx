import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { visit } from '../navigation.js'

interface DialogState<Subject> {
  /** What the dialog was opened with; undefined while it is closed. */
  readonly subject: Subject | undefined
  readonly open: (subject: Subject) => void
  readonly close: () => void
}

/** Holds the subject of a dialog, which later updates of the page do not change. A navigation closes the dialog. */
export function useDialog<Subject>(): DialogState<Subject> {
  const currentVisit = visit.value
  const [opened, setOpened] = useState<{ readonly subject: Subject; readonly during: typeof currentVisit }>()
  return {
    subject: opened?.during === currentVisit ? opened.subject : undefined,
    open: subject => {
      setOpened({ subject, during: currentVisit })
    },
    close: () => {
      setOpened(undefined)
    },
  }
}

interface DialogProps {
  readonly title: string
  readonly onClose: () => void
  readonly children: ComponentChildren
}

/** A modal dialog that traps keyboard focus until it is closed. */
export function Dialog({ title, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    dialog.current?.showModal()
  }, [])
  return (
    <dialog ref={dialog} aria-label={title} onClose={onClose}>
      <h2>{title}</h2>
      {children}
    </dialog>
  )
}
