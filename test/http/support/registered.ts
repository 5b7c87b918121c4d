import type { Deps } from '../../../src/http/deps.js'
import { methods } from '../../../src/http/route.js'
import { allRoutes } from '../../../src/http/routes/index.js'
import { settingsWith } from './settings.js'

/** Every method of every path in the route table, as `GET /v1/kv/*`. */
export function registered(): readonly string[] {
  const deps = { settings: () => settingsWith() } as Deps
  return allRoutes(deps).flatMap(route =>
    [
      { path: route.path, endpoint: route },
      ...Object.entries(route.endings ?? {}).map(([ending, endpoint]) => ({ path: route.path + ending, endpoint })),
    ].flatMap(({ path, endpoint }) =>
      methods.filter(method => endpoint[method] !== undefined).map(method => `${method} ${path}`),
    ),
  )
}
