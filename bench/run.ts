// npm run bench [-- NAME...] runs all benchmarks or the named ones. Each prints muster's result next to a baseline from
// the same run. `scale=600` runs `scale` with a size of 600.
//   --peer PATH           also runs the comparable rows against a Consul binary, or the muster.js of another build
//   --command-node PATH   times the commands with this Node.js
//   --write               runs the published and the named benchmarks, and generates docs/benchmarks.md; needs --peer
import { machine, prepareReport, published } from './report/write.js'
import { options } from './support/options.js'

interface Bench {
  /** @param size overrides the default size, for benchmarks that have one */
  run(size?: number): Promise<void>
}

const benches: Readonly<Record<string, () => Promise<Bench>>> = {
  'new-file': () => import('./new-file.js'),
  'commands': () => import('./commands.js'),
  'bulk-commands': () => import('./bulk-commands.js'),
  'deploy': () => import('./deploy.js'),
  'agent': () => import('./agent.js'),
  'ready': () => import('./ready.js'),
  'load': () => import('./load.js'),
  'files': () => import('./files.js'),
  'declared': () => import('./declared-keys.js'),
  'containers': () => import('./containers.js'),
  'checks': () => import('./checks.js'),
  'store': () => import('./store.js'),
  'etcd': () => import('./etcd.js'),
  'dns': () => import('./dns.js'),
  'http': () => import('./http.js'),
  'hostile': () => import('./expensive-filters.js'),
  'blocked': () => import('./blocked.js'),
  'kv': () => import('./kv.js'),
  'cold': () => import('./cold.js'),
  'acl': () => import('./acl.js'),
  'keys': () => import('./keys.js'),
  'bulk': () => import('./bulk.js'),
  'watchers': () => import('./watchers.js'),
  'watches': () => import('./watches.js'),
  'reconnect': () => import('./reconnect.js'),
  'templates': () => import('./templates.js'),
  'unread': () => import('./unread.js'),
  'cluster': () => import('./cluster.js'),
  'client': () => import('./client.js'),
  'fetch': () => import('./fetch.js'),
  'idle': () => import('./idle.js'),
  'encrypt': () => import('./encrypt.js'),
  'page': () => import('./web-ui.js'),
  'scale': () => import('./scale.js'),
  'status': () => import('./status.js'),
  'migration': () => import('./migration.js'),
  'overload': () => import('./overload.js'),
  'growth': () => import('./growth.js'),
  'outages': () => import('./outages.js'),
}

// Node.js would parse these certificates at each start, which can take longer than the start itself.
delete process.env.NODE_EXTRA_CA_CERTS

const selected = new Map(
  [...(options.write ? published : []), ...options.names].map(word => {
    const [name = '', size] = word.split('=')
    return [name, size === undefined ? undefined : Number(size)]
  }),
)
const unknown = [...selected.keys()].filter(name => !(name in benches))
if (unknown.length > 0) {
  console.error(`no such benchmark: ${unknown.join(', ')}; there are ${Object.keys(benches).join(', ')}`)
  process.exit(1)
}
if (options.write && options.peer === undefined) {
  console.error('--write requires --peer')
  process.exit(1)
}
const writeReport = options.write && options.peer !== undefined ? prepareReport(options.peer) : undefined
console.log(`${machine()}\n`)
for (const name of selected.size === 0 ? Object.keys(benches) : selected.keys())
  await (await benches[name]?.())?.run(selected.get(name))
writeReport?.()
