import type { KvEntryJson } from '../../../model/api/data.js'
import { read, withQuery } from '../../api.js'
import { datacenter } from '../../route.js'
import { ConfirmedAction, type Confirmation } from '../../components/action.js'
import { texts } from '../../texts.js'
import { deleteKeys } from './delete-keys.js'
import { pathOf } from './path.js'

const { kv: words } = texts

/** Deletes the version of a key that was current when the dialog opened. */
export function RemoveKey({ entry, onDone }: { readonly entry: KvEntryJson; readonly onDone: () => void }) {
  const dc = datacenter.value
  const prepare = (): Confirmation => ({
    title: words.removeConfirm(entry.Key),
    detail: (
      <>
        <p>{words.removeDetail}</p>
        {entry.Session !== undefined && <p class="warning">{words.removeLocked}</p>}
      </>
    ),
    work: progress => deleteKeys([entry], dc, progress).then(onDone),
  })
  return <ConfirmedAction label={texts.remove} prepare={prepare} />
}

/** Deletes the keys that had a prefix when the dialog opened, and that the dialog lists. */
export function RemoveBelow({ prefix }: { readonly prefix: string }) {
  const dc = datacenter.value
  const prepare = async (): Promise<Confirmation> => {
    const found = await read<readonly KvEntryJson[]>(withQuery(`/v1/kv/${pathOf(prefix)}?recurse`, { dc }))
    // A path that was normalized on its way returns other keys.
    const entries = found.filter(({ Key }) => Key.startsWith(prefix))
    const locked = entries.filter(({ Session }) => Session !== undefined).map(({ Key }) => Key)
    return {
      title: words.removeAllConfirm(entries.length, prefix),
      detail: (
        <>
          <p>{words.removeDetail}</p>
          <Names title={words.folders} names={foldersOf(entries, prefix)} />
          <Names title={words.lockedKeys} names={locked} />
          <Names title={words.allKeys} names={entries.map(({ Key }) => Key)} />
        </>
      ),
      work: progress => deleteKeys(entries, dc, progress),
    }
  }
  return <ConfirmedAction label={words.removeAll} confirmLabel={texts.remove} prepare={prepare} />
}

/** Returns the folders that the list shows for a prefix, each with the number of its keys. */
function foldersOf(entries: readonly KvEntryJson[], prefix: string): readonly string[] {
  const counts = new Map<string, number>()
  for (const { Key } of entries) {
    const folder = Key.slice(0, Key.indexOf('/', prefix.length) + 1)
    if (folder !== '') counts.set(folder, (counts.get(folder) ?? 0) + 1)
  }
  return [...counts].map(([folder, keys]) => `${folder} (${texts.count(keys, 'key')})`)
}

function Names({ title, names }: { readonly title: string; readonly names: readonly string[] }) {
  if (names.length === 0) return null
  return (
    <>
      <h3>{title}</h3>
      <pre tabIndex={0}>{names.join('\n')}</pre>
    </>
  )
}
