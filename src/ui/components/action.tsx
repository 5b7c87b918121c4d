import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { ApiError } from '../api.js'
import { texts } from '../texts.js'
import { ErrorNotice } from './loaded-data.js'

/** Runs an async action and tracks its busy state and error. */
export function useWork(): {
  readonly isBusy: boolean
  readonly failure: ComponentChildren
  readonly run: (work: () => Promise<unknown>) => Promise<boolean>
} {
  const [isBusy, setBusy] = useState(false)
  const [refusal, setRefusal] = useState<ApiError>()
  const run = async (work: () => Promise<unknown>): Promise<boolean> => {
    setBusy(true)
    setRefusal(undefined)
    try {
      await work()
      return true
    } catch (error) {
      setRefusal(error instanceof ApiError ? error : new ApiError(String(error), 0, ''))
      return false
    } finally {
      setBusy(false)
    }
  }
  const failure = refusal && <ErrorNotice status={refusal.status} message={refusal.message} hint={refusal.hint} />
  return { isBusy, failure, run }
}

interface ActionProps {
  readonly label: string
  readonly work: () => Promise<unknown>
  readonly hint?: string
  /** If set, asks for confirmation first. */
  readonly sure?: { readonly title: string; readonly more: ComponentChildren }
}

/** A button that runs an API action and shows its error. */
export function Action({ label, work, hint, sure }: ActionProps) {
  const { isBusy, failure, run } = useWork()
  const [isAsking, setAsking] = useState(false)
  return (
    <>
      <button
        type="button"
        class={sure === undefined ? '' : 'danger'}
        disabled={isBusy}
        title={hint}
        onClick={() => {
          if (sure === undefined) void run(work)
          else setAsking(true)
        }}
      >
        {label}
      </button>
      {!isAsking && failure}
      {isAsking && sure !== undefined && (
        <Dialog
          title={sure.title}
          onClose={() => {
            setAsking(false)
          }}
        >
          <p>{sure.more}</p>
          {failure}
          <div class="buttons">
            <button
              type="button"
              class="danger"
              disabled={isBusy}
              onClick={() => void run(work).then(isDone => isDone && setAsking(false))}
            >
              {label}
            </button>
            <button
              type="button"
              onClick={() => {
                setAsking(false)
              }}
            >
              {texts.cancel}
            </button>
          </div>
        </Dialog>
      )}
    </>
  )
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
