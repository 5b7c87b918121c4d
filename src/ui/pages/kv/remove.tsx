import { useState } from 'preact/hooks'
import { read, request, withQuery } from '../../api.js'
import { datacenter } from '../../route.js'
import { Dialog, useAction } from '../../components/action.js'
import { texts } from '../../texts.js'
import { pathOf } from './path.js'

const { kv: words } = texts

/** Maximum keys listed in the confirmation dialog. */
const maxShown = 12

/** Deletes all keys with a prefix, after a confirmation that lists and counts them. */
export function RemoveBelow({ prefix }: { readonly prefix: string }) {
  const { isBusy, failure, run } = useAction()
  const [keys, setKeys] = useState<readonly string[]>()
  const path = withQuery(`/v1/kv/${pathOf(prefix)}`, { dc: datacenter.value })
  const close = (): void => {
    setKeys(undefined)
  }
  const openDialog = (): void => {
    void run(async () => {
      setKeys(await read<readonly string[]>(withQuery(path, { keys: 'true' })))
    })
  }
  return (
    <>
      <button type="button" class="danger" disabled={isBusy} onClick={openDialog}>
        {words.removeAll}
      </button>
      {keys === undefined ? (
        failure
      ) : (
        <Dialog title={words.removeAllConfirm(keys.length, prefix)} onClose={close}>
          <p>{words.removeAllDetail}</p>
          <ul class="names-only">
            {keys.slice(0, maxShown).map(key => (
              <li key={key}>
                <code>{key}</code>
              </li>
            ))}
            {keys.length > maxShown && <li>{words.andMore(keys.length - maxShown)}</li>}
          </ul>
          {failure}
          <div class="buttons">
            <button
              type="button"
              class="danger"
              disabled={isBusy}
              onClick={() =>
                void run(() => request('DELETE', withQuery(path, { recurse: 'true' }))).then(
                  isDone => isDone && close(),
                )
              }
            >
              {texts.remove}
            </button>
            <button type="button" onClick={close}>
              {texts.cancel}
            </button>
          </div>
        </Dialog>
      )}
    </>
  )
}
