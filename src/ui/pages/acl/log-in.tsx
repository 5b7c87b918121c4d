import { useState } from 'preact/hooks'
import type { TokenJson } from '../../../model/api/acl.js'
import { request } from '../../api.js'
import { useAction } from '../../components/action.js'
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
  return (
    <form
      onSubmit={event => {
        event.preventDefault()
        run(async () => {
          // An operator must be able to log in while the servers have no leader.
          await request('GET', '/v1/acl/token/self?stale', undefined, { secret: secret.trim() })
          logInWith(secret.trim())
        })
      }}
    >
      <label class="field">
        {words.token}
        <input
          type="password"
          autocomplete="off"
          value={secret}
          onInput={event => {
            setSecret(event.currentTarget.value)
          }}
        />
      </label>
      <p class="faint">{words.tokenDetail}</p>
      {failure}
      <div class="buttons">
        <button class="main" disabled={isBusy || secret.trim() === ''}>
          {words.logIn}
        </button>
      </div>
    </form>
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
    <form
      onSubmit={event => {
        event.preventDefault()
        run(logIn)
      }}
    >
      <label class="field">
        {words.jwtMethod}
        <input
          type="text"
          autocomplete="off"
          value={method}
          onInput={event => {
            setMethod(event.currentTarget.value)
          }}
        />
      </label>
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
    </form>
  )
}
