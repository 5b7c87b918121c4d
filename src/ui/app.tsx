import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { AgentSelfJson } from '../model/api/agent.js'
import { aclsDisabled } from './api.js'
import { route, setQueryParam, datacenter, linkTo } from './route.js'
import { KeyboardShortcuts } from './keyboard-shortcuts.js'
import { disconnection, useLive } from './live/live.js'
import { isOutage } from './live/outage.js'
import { StaleNotice } from './live/stale-notice.js'
import { useScrollRestoration } from './navigation.js'
import { token } from './session.js'
import { texts } from './texts.js'
import { Access } from './pages/acl/access.js'
import { Events } from './pages/events.js'
import { Files } from './pages/files.js'
import { KeyValue } from './pages/kv/browser.js'
import { NodePage } from './pages/node.js'
import { Nodes } from './pages/nodes.js'
import { Overview } from './pages/overview.js'
import { Queries } from './pages/queries.js'
import { ServicePage } from './pages/service.js'
import { Services } from './pages/services.js'
import { Sessions } from './pages/sessions.js'
import { Templates } from './pages/templates.js'
import { ChangesPage } from './pages/changes.js'
import { LoginGate } from './pages/acl/login-gate.js'

type Page = (name: string) => ComponentChildren

/** Pages by first path segment, in menu order. `name` is the rest of the path, or ''. */
const pages = {
  overview: () => <Overview />,
  services: name => (name === '' ? <Services /> : <ServicePage name={name} />),
  nodes: name => (name === '' ? <Nodes /> : <NodePage name={name} />),
  changes: () => <ChangesPage />,
  kv: () => <KeyValue />,
  sessions: () => <Sessions />,
  queries: () => <Queries />,
  events: () => <Events />,
  files: () => <Files />,
  templates: () => <Templates />,
  access: () => <Access />,
} as const satisfies Readonly<Record<string, Page>>

type PageName = keyof typeof pages
const names = Object.keys(pages) as readonly PageName[]

/** The root component: the menu, the connection notice and the current page. */
export function App() {
  const { path } = route.value
  const current = names.find(name => name === path[0]) ?? 'overview'
  const name = path.slice(1).join('/')
  useEffect(() => {
    document.title = `${name === '' ? texts.menu[current] : name} - ${texts.name}`
  }, [current, name])
  useScrollRestoration()
  // A page retains no drafts or responses of another subject, datacenter or token. Logging out reports its own errors.
  const pageKey = JSON.stringify([datacenter.value, current, name, current === 'access' || token.value])
  return (
    <div class={disconnection.value === undefined && !isOutage.value ? 'app' : 'app stale'}>
      <a class="skip" href="#main" onClick={focusContent}>
        {texts.skip}
      </a>
      <header>
        <a class="brand" href={linkTo([])}>
          {texts.name}
        </a>
        <Menu current={current} />
        <Datacenters />
        <StaleNotice />
      </header>
      <main key={pageKey} id="main" tabIndex={-1}>
        {current === 'access' ? pages.access() : <LoginGate>{pages[current](name)}</LoginGate>}
      </main>
      <Footer />
      <KeyboardShortcuts />
    </div>
  )
}

/** The URL fragment is used for routing, so this link only moves the focus. */
function focusContent(event: Event): void {
  event.preventDefault()
  document.getElementById('main')?.focus()
}

function Menu({ current }: { readonly current: PageName }) {
  const self = useLive('/v1/acl/token/self')
  // The page with the logout must be available while the agent is not.
  const hasAcl =
    token.value !== '' || self.state === 'ready' || (self.state === 'refused' && self.status !== aclsDisabled)
  const visible = names.filter(name => name !== 'access' || hasAcl)
  const menu = useRef<HTMLElement>(null)
  // The menu overflows in a narrow window, so scroll the current item into view.
  useEffect(() => {
    const link = menu.current?.querySelector<HTMLElement>('[aria-current]')
    if (link) menu.current?.scrollTo({ left: link.offsetLeft - 60 })
  }, [current])
  return (
    <nav ref={menu} aria-label={texts.menu.label}>
      {visible.map(name => (
        <a
          key={name}
          href={linkTo(name === 'overview' ? [] : [name])}
          aria-current={name === current ? 'page' : undefined}
        >
          {texts.menu[name]}
        </a>
      ))}
    </nav>
  )
}

/** The datacenter selector. Hidden if there is only one datacenter. */
function Datacenters() {
  const all = useLive<readonly string[]>('/v1/catalog/datacenters')
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const localDatacenter = self.state === 'ready' ? self.data.Config.Datacenter : ''
  // Consul's links always name the datacenter; drop it if it is the agent's own.
  useEffect(() => {
    if (localDatacenter !== '' && datacenter.value === localDatacenter) setQueryParam('dc', '')
  }, [localDatacenter, datacenter.value])
  if (all.state !== 'ready' || all.data.length < 2) return null
  return (
    <select
      aria-label={texts.datacenter}
      value={datacenter.value === '' ? localDatacenter : datacenter.value}
      onChange={event => {
        const { value } = event.currentTarget
        location.hash = linkTo(route.value.path.slice(0, 1), { dc: value === localDatacenter ? '' : value })
      }}
    >
      {all.data.map(name => (
        <option key={name}>{name}</option>
      ))}
    </select>
  )
}

function Footer() {
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  return (
    <footer>
      {self.state === 'ready' && (
        <span>{texts.agentOf(self.data.Config.NodeName, self.data.Config.MusterVersion ?? '')}</span>
      )}
      <span class="keys-hint">{texts.keysHint}</span>
    </footer>
  )
}
