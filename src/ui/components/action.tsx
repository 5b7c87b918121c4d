import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { ApiError } from '../api.js'
import { texts } from '../texts.js'
import { ErrorNotice } from './loaded-data.js'

/** Runs an async action and tracks its busy state and error. */
export function useAction(): {
  readonly isBusy: boolean
  readonly failure: ComponentChildren
  readonly run: (work: () => Promise<unknown>) => Promise<boolean>
} {
  const [isBusy, setBusy] = useState(false)
  const [apiError, setApiError] = useState<ApiError>()
  const run = async (work: () => Promise<unknown>): Promise<boolean> => {
    setBusy(true)
    setApiError(undefined)
    try {
      await work()
      return true
    } catch (error) {
      setApiError(error instanceof ApiError ? error : new ApiError(String(error), 0, ''))
      return false
    } finally {
      setBusy(false)
    }
  }
  const failure = apiError && <ErrorNotice status={apiError.status} message={apiError.message} hint={apiError.hint} />
  return { isBusy, failure, run }
}

interface ActionProps {
  readonly label: string
  readonly work: () => Promise<unknown>
  /** If set, asks for confirmation first. */
  readonly confirmation?: { readonly title: string; readonly detail: ComponentChildren }
}

/** A button that runs an API action and shows its error. */
export function Action({ label, work, confirmation }: ActionProps) {
  const { isBusy, failure, run } = useAction()
  const [isConfirming, setConfirming] = useState(false)
  return (
    <>
      <button
        type="button"
        class={confirmation === undefined ? '' : 'danger'}
        disabled={isBusy}
        onClick={() => {
          if (confirmation === undefined) void run(work)
          else setConfirming(true)
        }}
      >
        {label}
      </button>
      {!isConfirming && failure}
      {isConfirming && confirmation !== undefined && (
        <Dialog
          title={confirmation.title}
          onClose={() => {
            setConfirming(false)
          }}
        >
          <p>{confirmation.detail}</p>
          {failure}
          <div class="buttons">
            <button
              type="button"
              class="danger"
              disabled={isBusy}
              onClick={() => void run(work).then(isDone => isDone && setConfirming(false))}
            >
              {label}
            </button>
            <button
              type="button"
              onClick={() => {
                setConfirming(false)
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
