import type { ComponentChildren } from 'preact'
import { useLive } from '../../live/live.js'
import { route } from '../../route.js'
import { token } from '../../session.js'
import { texts } from '../../texts.js'
import { LogIn } from './log-in.js'

/** A small request for each page that does not depend on the nodes. */
const probes = new Map([
  ['kv', '/v1/kv/?keys&separator=/'],
  ['sessions', '/v1/session/node/-'],
  ['queries', '/v1/query'],
  ['events', '/v1/event/list?name=-'],
  ['files', '/v1/agent/self'],
  ['templates', '/v1/agent/self'],
])

/** Shows the login form in place of a page on which a visitor without a token could see nothing. */
export function LoginGate({ children }: { readonly children: ComponentChildren }) {
  const isAnonymous = token.value === ''
  const probe = useLive(
    isAnonymous ? (probes.get(route.value.path[0] ?? '') ?? '/v1/catalog/nodes?node-meta=-:-') : undefined,
  )
  // An empty result has a hint if ACLs would hide any entry.
  const isDenied =
    probe.state !== 'loading' && probe.hint !== '' && (probe.state === 'ready' || [403, 404].includes(probe.status))
  if (!isAnonymous || !isDenied) return <>{children}</>
  return (
    <>
      <h1>{texts.access.logIn}</h1>
      <LogIn note={texts.access.required} />
    </>
  )
}
