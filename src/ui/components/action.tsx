import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { apiErrorOf, type ApiError } from '../api.js'
import { useLeaveWarning } from '../navigation.js'
import { texts } from '../texts.js'
import { Dialog, useDialog } from './dialog.js'
import { ErrorNotice } from './loaded-data.js'

/** Runs an async action and tracks its busy state and error. */
export function useAction(): {
  readonly isBusy: boolean
  readonly failure: ComponentChildren
  readonly run: (work: () => Promise<unknown>) => void
  readonly clearFailure: () => void
} {
  const [isBusy, setBusy] = useState(false)
  const [apiError, setApiError] = useState<ApiError>()
  const clearFailure = (): void => {
    setApiError(undefined)
  }
  const run = async (work: () => Promise<unknown>): Promise<void> => {
    setBusy(true)
    clearFailure()
    try {
      await work()
    } catch (error) {
      setApiError(apiErrorOf(error))
    } finally {
      setBusy(false)
    }
  }
  const failure = apiError && <ErrorNotice status={apiError.status} message={apiError.message} hint={apiError.hint} />
  return { isBusy, failure, run: work => void run(work), clearFailure }
}

/** A button that runs an API action and shows its error. */
export function Action({ label, work }: { readonly label: string; readonly work: () => Promise<unknown> }) {
  const { isBusy, failure, run } = useAction()
  return (
    <>
      <button type="button" disabled={isBusy} onClick={() => run(work)}>
        {label}
      </button>
      {failure}
    </>
  )
}

/** For work that takes several requests. */
export interface Progress {
  /** Aborted when the dialog closes. */
  readonly signal: AbortSignal
  readonly report: (text: string) => void
}

/** What a dialog shows, and the work that affects exactly that. The work fails if the objects have changed since. */
export interface Confirmation {
  readonly title: string
  readonly detail: ComponentChildren
  readonly work: (progress: Progress) => Promise<unknown>
}

interface ConfirmedActionProps {
  readonly label: string
  /** The label of the dialog's button, if it differs. */
  readonly confirmLabel?: string
  /** Called once, when the dialog opens. */
  readonly prepare: () => Confirmation | Promise<Confirmation>
}

/** A button for a destructive action, which asks for confirmation first. */
export function ConfirmedAction({ label, confirmLabel = label, prepare }: ConfirmedActionProps) {
  const { isBusy, failure, run, clearFailure } = useAction()
  const { subject: confirmation, open, close } = useDialog<Confirmation>()
  const [progress, setProgress] = useState<string>()
  useLeaveWarning(progress === undefined ? undefined : texts.action.leave)
  const closing = useMemo(() => new AbortController(), [confirmation])
  useEffect(() => () => closing.abort(), [closing])
  const confirm = ({ work }: Confirmation): Promise<void> =>
    work({ signal: closing.signal, report: setProgress })
      .then(close)
      .finally(() => setProgress(undefined))
  const cancel = (): void => {
    clearFailure()
    close()
  }
  return (
    <>
      <button type="button" class="danger" disabled={isBusy} onClick={() => run(async () => open(await prepare()))}>
        {label}
      </button>
      {confirmation === undefined ? (
        failure
      ) : (
        <Dialog title={confirmation.title} onClose={cancel}>
          {confirmation.detail}
          {failure}
          <div class="buttons">
            <button type="button" class="danger" disabled={isBusy} onClick={() => run(() => confirm(confirmation))}>
              {confirmLabel}
            </button>
            <button type="button" disabled={isBusy && progress === undefined} onClick={cancel}>
              {progress === undefined ? texts.cancel : texts.action.stop}
            </button>
            <span role="status">{progress}</span>
          </div>
        </Dialog>
      )}
    </>
  )
}
