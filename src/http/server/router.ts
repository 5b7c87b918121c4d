import { readRequestPath, type RequestPath } from '../request/request-path.js'
import type { Route } from '../route.js'

/** A parsed request path and its route, if any. */
export interface Located {
  readonly path: RequestPath
  readonly route: Route | undefined
}

/** Lookup result for a path that lacks only a trailing slash. */
const slashMissing = 'slash missing'

/** A node of the routing tree: the routes that share a prefix up to a slash. */
class RouteNode {
  /** The endpoint whose path ends here. */
  exact: Route | undefined
  /** The wildcard endpoint below this node. */
  wildcard: Route | undefined
  readonly inner = new Map<string, RouteNode>()
}

/**
 * Matches a path to an endpoint, segment by segment. Ignores the method, since the endpoint applies Consul's rules for
 * methods.
 */
export class Router {
  readonly #root = new RouteNode()
  /** Precomputed results for targets that are exactly an endpoint's path. */
  readonly #exactTargets = new Map<string, Located>()

  /** @throws Error if two endpoints have the same path */
  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      const isWildcard = route.path.endsWith('/*')
      let node = this.#root
      for (const element of (isWildcard ? route.path.slice(0, -2) : route.path).slice(1).split('/')) {
        const inner = node.inner.get(element) ?? new RouteNode()
        node.inner.set(element, inner)
        node = inner
      }
      const kind = isWildcard ? 'wildcard' : 'exact'
      if (node[kind] !== undefined) throw new Error(`there are two endpoints at ${route.path}`)
      node[kind] = route
      if (!isWildcard) this.#exactTargets.set(route.path, this.locate(route.path))
    }
  }

  /**
   * Parses and routes a request target. Redirects a path that matches only a wildcard route's prefix to the form with a
   * trailing slash: `/v1/kv?recurse` to `/v1/kv/?recurse`.
   */
  locate(target: string): Located {
    const known = this.#exactTargets.get(target)
    if (known !== undefined) return known
    const path = readRequestPath(target, this.#allowsUnprintable)
    if (path.kind !== 'ok') return { path, route: undefined }
    const route = this.#find(path.raw)
    if (route !== slashMissing) return { path, route }
    const search = path.search === '' ? '' : `?${path.search}`
    return { path: { kind: 'moved', to: `${path.raw}/${search}` }, route: undefined }
  }

  readonly #allowsUnprintable = (raw: string): boolean => {
    const route = this.#find(raw)
    return route !== slashMissing && route?.allowsUnprintable === true
  }

  /**
   * Returns the route for a raw, validly percent-encoded path, or undefined. An encoded slash (`%2F`) does not separate
   * segments, and anything after `#` is ignored. The longest matching wildcard route wins.
   */
  #find(path: string): Route | typeof slashMissing | undefined {
    const fragment = path.indexOf('#')
    const plain = fragment < 0 ? path : path.slice(0, fragment)
    let node = this.#root
    let wildcard: Route | undefined
    let from = 1
    for (;;) {
      wildcard = node.wildcard ?? wildcard
      if (node.inner.size === 0) return wildcard
      const end = plain.indexOf('/', from)
      const inner = childNode(node, end < 0 ? plain.slice(from) : plain.slice(from, end))
      if (inner === undefined) return wildcard
      if (end < 0) return inner.exact ?? (inner.wildcard === undefined || fragment >= 0 ? wildcard : slashMissing)
      node = inner
      from = end + 1
    }
  }
}

function childNode({ inner }: RouteNode, element: string): RouteNode | undefined {
  // `decodeURI` does not decode reserved characters, notably the slash.
  return inner.get(element) ?? (element.includes('%') ? inner.get(decodeURI(element)) : undefined)
}
