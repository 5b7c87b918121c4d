import { useState } from 'preact/hooks'
import { goTo, linkTo } from '../../address.js'
import { texts } from '../../texts.js'
import { ValueForm } from './value.js'
import { writeKey } from './write.js'

const { kv: words } = texts

export function NewKey({ prefix }: { readonly prefix: string }) {
  const [name, setName] = useState(prefix)
  const [value, setValue] = useState('')
  const [exists, setExists] = useState(false)
  return (
    <>
      <label class="field">
        {words.name}
        <input
          type="text"
          spellcheck={false}
          autocomplete="off"
          value={name}
          onInput={event => {
            setExists(false)
            setName(event.currentTarget.value)
          }}
        />
      </label>
      {exists && (
        <div class="notice" role="alert">
          <strong>{words.exists}</strong>
          <p>
            {words.existsMore} <a href={linkTo(['kv'], { key: name })}>{name}</a>
          </p>
        </div>
      )}
      <ValueForm
        value={value}
        isChanged={name !== '' && !name.endsWith('/')}
        onInput={setValue}
        onSave={async text => {
          if (await writeKey(name, text, 0)) goTo(['kv'], { key: name })
          else setExists(true)
        }}
      />
    </>
  )
}
