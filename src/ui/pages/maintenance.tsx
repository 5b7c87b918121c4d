import { useState } from 'preact/hooks'
import { request, withQuery } from '../api.js'
import { Action, useAction } from '../components/action.js'
import { Dialog, useDialog } from '../components/dialog.js'
import { Form, TextField } from '../components/form.js'
import { texts } from '../texts.js'

const { service: words } = texts

interface MaintenanceProps {
  /** The endpoint, without `enable` and `reason`. */
  readonly path: string
  readonly isEnabled: boolean
  readonly labels: { readonly maintain: string; readonly maintained: string }
}

/** The button that ends maintenance mode, or prompts for a reason and starts it. */
export function MaintenanceButton({ path, isEnabled, labels }: MaintenanceProps) {
  const { subject: endpoint, open, close } = useDialog<string>()
  if (isEnabled)
    return <Action label={labels.maintained} work={() => request('PUT', withQuery(path, { enable: 'false' }))} />
  return (
    <>
      <button type="button" onClick={() => open(path)}>
        {labels.maintain}
      </button>
      {endpoint !== undefined && <ReasonDialog path={endpoint} title={labels.maintain} onClose={close} />}
    </>
  )
}

function ReasonDialog({
  path,
  title,
  onClose,
}: {
  readonly path: string
  readonly title: string
  readonly onClose: () => void
}) {
  const { isBusy, failure, run } = useAction()
  const [reason, setReason] = useState('')
  const start = async (): Promise<void> => {
    await request('PUT', withQuery(path, { enable: 'true', reason: reason.trim() || words.maintainReason }))
    onClose()
  }
  return (
    <Dialog title={title} onClose={onClose}>
      <Form onSubmit={() => run(start)}>
        <p>{words.maintainHint}</p>
        <TextField label={words.reason} maxLength={500} value={reason} onInput={setReason} />
        {failure}
        <div class="buttons">
          <button class="main" disabled={isBusy}>
            {title}
          </button>
          <button type="button" onClick={onClose}>
            {texts.cancel}
          </button>
        </div>
      </Form>
    </Dialog>
  )
}
