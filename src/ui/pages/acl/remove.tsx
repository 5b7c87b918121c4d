import { request, withQuery } from '../../api.js'
import { ConfirmedAction, type Confirmation } from '../../components/action.js'
import { useLive } from '../../live/live.js'
import { texts } from '../../texts.js'
import { textIn, titleOf, versionOf, type AclKind, type AclObject } from './kinds.js'

const { access: words } = texts

interface RemoveProps {
  readonly kind: AclKind
  readonly object: AclObject
  readonly path: string
  readonly onDone: () => void
}

/** Deletes the version of an ACL object that was current when the dialog opened. */
export function RemoveObject({ kind, object, path, onDone }: RemoveProps) {
  const self = useLive<AclObject>('/v1/acl/token/self')
  const id = textIn(object, kind.id)
  const isInUse = kind.tab === 'tokens' && self.state === 'ready' && textIn(self.data, kind.id) === id
  const prepare = (): Confirmation => ({
    title: words.removeConfirm(words.nouns[kind.tab], titleOf(kind, object)),
    detail: (
      <>
        {kind.tab === 'tokens' && (
          <p>
            {words.accessor} <code>{id}</code>
          </p>
        )}
        {isInUse && <p class="notice">{words.removeOwn}</p>}
        <p>{kind.tab === 'methods' ? words.removeMethodDetail : words.removeDetail}</p>
      </>
    ),
    work: () => request('DELETE', withQuery(path, { cas: versionOf(object) })).then(onDone),
  })
  return <ConfirmedAction label={texts.remove} prepare={prepare} />
}
