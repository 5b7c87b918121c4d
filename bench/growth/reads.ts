import type { RouteDeps } from '../../src/http/deps.js'
import { allRoutes } from '../../src/http/routes/index.js'
import { recordType } from '../../src/dns/wire/protocol.js'
import type { Question } from '../../test/dns/support/dns-client.js'
import { ids, type Generated } from './data.js'

/** GET routes that are not measured, with the reason. */
export const skipped: Readonly<Record<string, string>> = {
  '/v1/agent/monitor': 'never ends',
  '/v1/agent/stream': 'never ends; repeats the other routes',
  '/debug/pprof/profile': 'profiler',
  '/debug/pprof/heap': 'profiler',
  '/debug/pprof/trace': 'profiler',
}

/** By route: what replaces the `*`, or is appended. A route without `*` and without an entry is requested as it is. */
const variantsOf = (id: Generated, configFile: string): Readonly<Record<string, readonly string[]>> => ({
  '/v1/agent/services': ['', '?filter=Port==1000'],
  '/v1/agent/service/*': ['local-0'],
  '/v1/agent/check/history/*': ['service:local-0'],
  '/v1/agent/health/service/id/*': ['local-0'],
  '/v1/agent/health/service/name/*': ['local'],
  '/v1/agent/config/file': [`?path=${configFile}`],
  '/v1/catalog/nodes': ['', '?near=_agent'],
  '/v1/catalog/services': ['', '?node-meta=rack:r2'],
  '/v1/catalog/service/*': ['big', 'local'],
  '/v1/catalog/node/*': ['crowded'],
  '/v1/catalog/node-services/*': ['crowded'],
  '/v1/coordinate/node/*': ['server'],
  '/v1/health/node/*': ['crowded'],
  '/v1/health/checks/*': ['big'],
  '/v1/health/state/*': ['any', 'warning'],
  '/v1/health/service/*': [
    'big',
    'big?passing&tag=a&near=_agent',
    'big?filter=Node.Meta.rack==r2',
    'local',
    'service-0',
  ],
  '/v1/kv/*': ['k/0/0', 'k/?recurse', 'k/?keys', 'k/?keys&separator=/'],
  '/v1/session/info/*': [id.session],
  '/v1/session/node/*': ['crowded'],
  '/v1/query/*': [id.query],
  '/v1/query/*/execute': ['query-0'],
  '/v1/query/*/explain': ['query-0'],
  '/v1/internal/ui/node/*': ['crowded'],
  '/v1/internal/ui/dns': ['?name=big.service.consul'],
  '/v1/acl/token/*': [ids.token],
  '/v1/acl/tokens': ['', `?policy=${id.policy}`],
  '/v1/acl/policy/*': [id.policy],
  '/v1/acl/policy/name/*': ['policy-0'],
  '/v1/acl/role/*': [id.role],
  '/v1/acl/role/name/*': ['role-0'],
  '/v1/acl/auth-method/*': ['none'],
  '/v1/acl/binding-rule/*': [ids.token],
  '/v1/acl/templated-policy/name/*': ['builtin/service'],
  '/v1/acl/explain': ['?resource=key&segment=k&access=read'],
  '/v1/acl/info/*': [ids.secret],
  '/v1/acl/rules/translate/*': [ids.token],
})

/**
 * Request targets for every GET route of the route table.
 * @throws Error for a route with `*` that has no variant yet
 */
export function httpTargets(id: Generated, configFile: string): readonly string[] {
  const variants = variantsOf(id, configFile)
  return allRoutes({} as RouteDeps)
    .flatMap(route => [
      ...(route.GET ? [route.path] : []),
      ...Object.entries(route.suffixes ?? {}).flatMap(([ending, { GET }]) => (GET ? [route.path + ending] : [])),
    ])
    .filter(path => !(path in skipped))
    .flatMap(path => {
      if (!path.includes('*')) return (variants[path] ?? ['']).map(query => path + query)
      const rests = variants[path]
      if (rests === undefined) throw new Error(`add a variant of GET ${path} to bench/growth/reads.ts`)
      return rests.map(rest => path.replace('*', rest))
    })
}

/** Reads that a client agent serves from a view. */
export const clientTargets = ['/v1/health/service/big?cached', '/v1/catalog/services?stale'] as const

const srv = (name: string): Question => ({ name, type: 'SRV', edns: 1232 })

export const clientQuestions: readonly Question[] = [srv('big.service.consul')]

/** Every record type for the large service, and every other kind of name. */
export const questions: readonly Question[] = [
  ...Object.keys(recordType)
    .filter(type => type !== 'OPT')
    .map(type => ({ name: 'big.service.consul', type, edns: 1232 }) as Question),
  { name: 'big.service.consul', type: 'A', transport: 'tcp' },
  { name: 'big.service.consul', type: 'SRV', transport: 'tcp' },
  { name: 'local.service.consul', type: 'A' },
  ...['local.service', 'a.big.service', 'none.service', 'query-0.query'].map(name => srv(`${name}.consul`)),
  { name: 'node-1.node.consul', type: 'ANY' },
  { name: '0a010001.addr.dc1.consul', type: 'A' },
  { name: '1.0.1.10.in-addr.arpa', type: 'PTR' },
  { name: 'consul', type: 'SOA' },
  { name: 'consul', type: 'NS' },
]
