import type { ExpandedTokenJson, DenialReportJson } from '../../../model/api/acl.js'
import { apiErrorOf, request, ApiError } from '../../api.js'
import { route, linkTo } from '../../route.js'
import { useLive } from '../../live/live.js'
import { useAction } from '../../components/action.js'
import { LoadedData } from '../../components/loaded-data.js'
import { endLogin, token } from '../../session.js'
import { texts } from '../../texts.js'
import { aclKinds } from './kinds.js'
import { AclObjects } from './objects.js'
import { LogIn } from './log-in.js'

const { access: words } = texts

/** The ACL page: the current token and, with sufficient permissions, all ACL objects. */
export function Access() {
  const kind = aclKinds.find(({ tab }) => tab === route.value.path[1])
  const { failure, run } = useAction()
  const tabs = ['self', ...aclKinds.map(({ tab }) => tab)] as const
  return (
    <>
      <h1>{words.title}</h1>
      <nav class="tabs" aria-label={words.title}>
        {tabs.map(tab => (
          <a
            key={tab}
            href={linkTo(tab === 'self' ? ['access'] : ['access', tab])}
            aria-current={tab === (kind?.tab ?? 'self') ? 'page' : undefined}
          >
            {words.tabs[tab]}
          </a>
        ))}
      </nav>
      {kind !== undefined ? (
        <AclObjects key={token.value} kind={kind} />
      ) : token.value === '' ? (
        <>
          {failure}
          <LogIn />
        </>
      ) : (
        <CurrentToken onLogOut={mayBeFromLogin => run(() => logOut(mayBeFromLogin))} />
      )}
    </>
  )
}

/** Discards the secret at once. A token that a login created has no further use, so it is then deleted. */
async function logOut(mayBeFromLogin: boolean): Promise<void> {
  const secret = token.value
  endLogin()
  if (!mayBeFromLogin) return
  await request('POST', '/v1/acl/logout', undefined, { secret }).catch((error: unknown) => {
    const { message, status } = apiErrorOf(error)
    // The servers deny this for a token that is gone or that no login created.
    if (status !== 403) throw new ApiError(message, status, words.logOutIncomplete)
  })
}

function CurrentToken({ onLogOut }: { readonly onLogOut: (mayBeFromLogin: boolean) => void }) {
  const self = useLive<ExpandedTokenJson>('/v1/acl/token/self?expanded=true')
  return (
    <>
      <LoadedData of={self}>{current => <TokenPermissions token={current} />}</LoadedData>
      <div class="buttons">
        <button type="button" onClick={() => onLogOut(self.state !== 'ready' || self.data.AuthMethod !== undefined)}>
          {words.logOut}
        </button>
      </div>
      <RecentDenials />
    </>
  )
}

function identitiesOf(token: ExpandedTokenJson): readonly string[] {
  const all = [token, ...(token.ExpandedRoles ?? [])]
  const services = all.flatMap(one => one.ServiceIdentities ?? []).map(one => words.serviceIdentity(one.ServiceName))
  const nodes = all.flatMap(one => one.NodeIdentities ?? []).map(one => words.nodeIdentity(one.NodeName))
  return [...new Set([...services, ...nodes])]
}

function TokenPermissions({ token }: { readonly token: ExpandedTokenJson }) {
  const { AccessorID, Description, ExpirationTime } = token
  const policies = token.ExpandedPolicies ?? []
  const identities = identitiesOf(token)
  return (
    <>
      <dl class="facts">
        <dt>{words.accessor}</dt>
        <dd>
          <code>{AccessorID}</code>
        </dd>
        {Description !== '' && <dt>{words.description}</dt>}
        {Description !== '' && <dd>{Description}</dd>}
        {ExpirationTime !== undefined && <dt>{words.expires}</dt>}
        {ExpirationTime !== undefined && <dd>{new Date(ExpirationTime).toLocaleString()}</dd>}
      </dl>
      <h2>{words.rules}</h2>
      {policies.length + identities.length === 0 && <p>{words.noRules}</p>}
      {identities.map(text => (
        <p key={text}>{text}</p>
      ))}
      {policies.map(({ ID, Name, Rules }) => (
        <section key={ID} class="policy">
          <h3>{Name}</h3>
          <pre tabIndex={0}>{Rules.trim()}</pre>
        </section>
      ))}
    </>
  )
}

/** Recently denied requests, shown to users who can grant the permissions. */
function RecentDenials() {
  const missing = useLive<DenialReportJson>('/v1/acl/missing')
  if (missing.state !== 'ready' || missing.data.Tokens.length === 0) return null
  return (
    <section aria-labelledby="refused">
      <h2 id="refused">{words.refused}</h2>
      <p class="faint">{words.deniedDetail}</p>
      {missing.data.Tokens.map(({ AccessorID, Description, Rules }) => (
        <div key={AccessorID}>
          <a href={linkTo(['access', 'tokens'], { id: AccessorID })}>{Description === '' ? AccessorID : Description}</a>
          <pre tabIndex={0}>{Rules}</pre>
        </div>
      ))}
    </section>
  )
}
