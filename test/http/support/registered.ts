import type { RouteDeps } from '../../../src/http/deps.js'
import { methods, type Operation } from '../../../src/http/route.js'
import { allRoutes } from '../../../src/http/routes/index.js'
import { settingsWith } from './settings.js'

/** The operations of the route table by method and path, as `GET /v1/kv/*`. */
export function operations(): ReadonlyMap<string, Operation> {
  const deps = { settings: () => settingsWith() } as RouteDeps
  const endpoints = allRoutes(deps).flatMap(route => [
    { path: route.path, endpoint: route },
    ...Object.entries(route.suffixes ?? {}).map(([ending, endpoint]) => ({ path: route.path + ending, endpoint })),
  ])
  return new Map(
    endpoints.flatMap(({ path, endpoint }) =>
      methods.flatMap(method =>
        endpoint[method] === undefined ? [] : [[`${method} ${path}`, endpoint[method]] as const],
      ),
    ),
  )
}

export const registered = (): readonly string[] => [...operations().keys()]
