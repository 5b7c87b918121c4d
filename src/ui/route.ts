import { computed } from '@preact/signals'
import { fragment } from './navigation.js'

/** The current route, parsed from the URL fragment: `#/services/web?dc=dc2`. */
export interface PageRoute {
  /** Decoded: `['services', 'web']`. */
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

/** The current route. It holds all selections, so they can be shared, bookmarked and restored with Back. */
export const route = computed<PageRoute>(() => {
  const [path = '', query = ''] = fragment.value.replace(/^#\/?/, '').split(/\?(.*)/s)
  return { path: path.split('/').filter(Boolean).map(decoded), query: new URLSearchParams(query) }
})

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** The selected datacenter; '' for the agent's own. */
export const datacenter = computed(() => route.value.query.get('dc') ?? '')

type Query = Readonly<Record<string, string | undefined>>

/** Returns the link to a page. Preserves the datacenter unless `query` overrides it. */
export function linkTo(path: readonly string[], query: Query = {}): string {
  const all = new URLSearchParams()
  for (const [name, value] of Object.entries({ dc: datacenter.value, ...query }))
    if (value !== undefined && value !== '') all.set(name, value)
  const text = all.toString()
  return `#/${path.map(encodeURIComponent).join('/')}${text === '' ? '' : `?${text}`}`
}

export const goTo = (path: readonly string[], query: Query = {}): void => {
  location.hash = linkTo(path, query)
}

/** Returns a query parameter of the route, or ''. */
export const queryParam = (name: string): string => route.value.query.get(name) ?? ''

/** Sets a query parameter; '' removes it. Adds no history entry, since a filter changes on every keystroke. */
export function setQueryParam(name: string, value: string): void {
  const { path, query } = route.peek()
  const next = linkTo(path, { ...Object.fromEntries(query), [name]: value })
  history.replaceState(history.state, '', next)
  fragment.value = location.hash
}
