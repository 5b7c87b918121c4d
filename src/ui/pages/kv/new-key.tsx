import { TextField } from '../../components/form.js'
import { datacenter, linkTo } from '../../route.js'
import { notYetCreated, useDraft } from '../../components/use-draft.js'
import { texts } from '../../texts.js'
import { ValueForm } from './value.js'
import { writeKey } from './write.js'

const { kv: words } = texts

export function NewKey({ prefix }: { readonly prefix: string }) {
  const draft = useDraft(notYetCreated, () => ({}))
  const { Key: name = prefix, Value: value = '' } = draft.values
  const create = async () => {
    await writeKey(name, value, 0, datacenter.value)
    return draft.values
  }
  return (
    <>
      <TextField
        label={words.name}
        spellcheck={false}
        readOnly={draft.isSaving}
        value={name}
        onInput={text => draft.edit('Key', text)}
      />
      <ValueForm
        draft={draft}
        isComplete={name !== '' && !name.endsWith('/')}
        isReadOnly={draft.isSaving}
        onSave={() => {
          draft.save(create, linkTo(['kv'], { key: name }))
        }}
      />
    </>
  )
}
