import { readRequestPath, type RequestPath } from '../request/request-path.js'
import type { Route } from '../route.js'

/** Where the target of a request line leads to: a path, and the endpoint there, if there is one. */
export interface Located {
  readonly path: RequestPath
  readonly route: Route | undefined
}

/** Found for a path that lacks only the slash at its end. */
const slashMissing = 'slash missing'

/** A node of the routing tree: the routes that share a prefix up to a slash. */
class Place {
  /** The endpoint whose path ends here. */
  exact: Route | undefined
  /** The endpoint whose path goes on with `/*`. */
  below: Route | undefined
  readonly inner = new Map<string, Place>()
}

/**
 * Finds the endpoint at a path, element by element. Methods are not its business: every method of a known path leads to
 * the same endpoint, because the rules for them are Consul's.
 */
export class Router {
  readonly #root = new Place()
  /** Where the targets lead that are the path of an endpoint and nothing else. */
  readonly #whole = new Map<string, Located>()

  /** @throws Error when two endpoints have one path */
  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      const open = route.path.endsWith('/*')
      let place = this.#root
      for (const element of (open ? route.path.slice(0, -2) : route.path).slice(1).split('/')) {
        const inner = place.inner.get(element) ?? new Place()
        place.inner.set(element, inner)
        place = inner
      }
      const kind = open ? 'below' : 'exact'
      if (place[kind] !== undefined) throw new Error(`there are two endpoints at ${route.path}`)
      place[kind] = route
      if (!open) this.#whole.set(route.path, this.locate(route.path))
    }
  }

  /**
   * Reads the target of a request line. Where everything below a path has an endpoint, but the path itself has none, it
   * moves to the one with a slash at its end: `/v1/kv?recurse` to `/v1/kv/?recurse`.
   */
  locate(target: string): Located {
    const known = this.#whole.get(target)
    if (known !== undefined) return known
    const path = readRequestPath(target)
    if (path.kind !== 'ok') return { path, route: undefined }
    const route = this.#find(path.raw)
    if (route !== slashMissing) return { path, route }
    const search = path.search === '' ? '' : `?${path.search}`
    return { path: { kind: 'moved', to: `${path.raw}/${search}` }, route: undefined }
  }

  /**
   * The endpoint at a path as it stands in a request line, validly percent-encoded; undefined: there is none. A slash
   * that is encoded (`%2F`) does not separate elements, and what follows a `#` is ignored. Of several endpoints whose
   * paths end in `*` the longest is meant.
   */
  #find(path: string): Route | typeof slashMissing | undefined {
    const fragment = path.indexOf('#')
    const plain = fragment < 0 ? path : path.slice(0, fragment)
    let place = this.#root
    let below: Route | undefined
    let from = 1
    for (;;) {
      below = place.below ?? below
      if (place.inner.size === 0) return below
      const end = plain.indexOf('/', from)
      const inner = innerPlace(place, end < 0 ? plain.slice(from) : plain.slice(from, end))
      if (inner === undefined) return below
      if (end < 0) return inner.exact ?? (inner.below === undefined || fragment >= 0 ? below : slashMissing)
      place = inner
      from = end + 1
    }
  }
}

function innerPlace({ inner }: Place, element: string): Place | undefined {
  // `decodeURI` does not decode reserved characters, above all the slash.
  return inner.get(element) ?? (element.includes('%') ? inner.get(decodeURI(element)) : undefined)
}
