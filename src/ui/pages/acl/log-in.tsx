import { useState } from 'preact/hooks'
import type { TokenJson } from '../../../model/api/acl.js'
import { request } from '../../api.js'
import { useAction } from '../../components/action.js'
import { Form, TextField } from '../../components/form.js'
import { logInWith } from '../../session.js'
import { texts } from '../../texts.js'

const { access: words } = texts

/** Logs in with a token secret, or with a JWT through an auth method. */
export function LogIn({ note = words.anonymous }: { readonly note?: string }) {
  return (
    <div class="log-in">
      <span>{note}</span>
      <WithSecret />
      <details>
        <summary>{words.jwt}</summary>
        <WithJwt />
      </details>
    </div>
  )
}

function WithSecret() {
  const { isBusy, failure, run } = useAction()
  const [secret, setSecret] = useState('')
  const logIn = async (): Promise<void> => {
    // An operator must be able to log in while the servers have no leader.
    await request('GET', '/v1/acl/token/self?stale', undefined, { secret: secret.trim() })
    logInWith(secret.trim())
  }
  return (
    <Form onSubmit={() => run(logIn)}>
      <TextField label={words.token} type="password" value={secret} onInput={setSecret} />
      <p class="faint">{words.tokenDetail}</p>
      {failure}
      <div class="buttons">
        <button class="main" disabled={isBusy || secret.trim() === ''}>
          {words.logIn}
        </button>
      </div>
    </Form>
  )
}

function WithJwt() {
  const { isBusy, failure, run } = useAction()
  const [method, setMethod] = useState('')
  const [jwt, setJwt] = useState('')
  const logIn = async (): Promise<void> => {
    const response = await request('POST', '/v1/acl/login', { AuthMethod: method.trim(), BearerToken: jwt.trim() })
    logInWith(((await response.json()) as TokenJson).SecretID)
  }
  return (
    <Form onSubmit={() => run(logIn)}>
      <TextField label={words.jwtMethod} value={method} onInput={setMethod} />
      <label class="field">
        {words.jwtToken}
        <textarea
          rows={5}
          spellcheck={false}
          value={jwt}
          onInput={event => {
            setJwt(event.currentTarget.value)
          }}
        />
      </label>
      {failure}
      <div class="buttons">
        <button disabled={isBusy || method.trim() === '' || jwt.trim() === ''}>{words.logIn}</button>
      </div>
    </Form>
  )
}
