// npm run bench [-- NAME...] runs all benchmarks or the named ones. Each prints muster's result next to a baseline from
// the same run. `scale=600` runs `scale` with a size of 600.
import os from 'node:os'

interface Bench {
  /** @param size overrides the default size, for benchmarks that have one */
  run(size?: number): Promise<void>
}

const benches: Readonly<Record<string, () => Promise<Bench>>> = {
  agent: () => import('./agent.js'),
  ready: () => import('./ready.js'),
  files: () => import('./files.js'),
  containers: () => import('./containers.js'),
  checks: () => import('./checks.js'),
  store: () => import('./store.js'),
  etcd: () => import('./etcd.js'),
  dns: () => import('./dns.js'),
  http: () => import('./http.js'),
  hostile: () => import('./hostile.js'),
  blocked: () => import('./blocked.js'),
  kv: () => import('./kv.js'),
  acl: () => import('./acl.js'),
  keys: () => import('./keys.js'),
  watchers: () => import('./watchers.js'),
  unread: () => import('./unread.js'),
  cluster: () => import('./cluster.js'),
  client: () => import('./client.js'),
  encrypt: () => import('./encrypt.js'),
  page: () => import('./page.js'),
  scale: () => import('./scale.js'),
  growth: () => import('./growth.js'),
}

const asked = new Map(
  process.argv.slice(2).map(word => {
    const [name = '', size] = word.split('=')
    return [name, size === undefined ? undefined : Number(size)]
  }),
)
const unknown = [...asked.keys()].filter(name => !(name in benches))
if (unknown.length > 0) {
  console.error(`no such benchmark: ${unknown.join(', ')}; there are ${Object.keys(benches).join(', ')}`)
  process.exit(1)
}
console.log(`${os.availableParallelism()} cores, ${os.cpus()[0]?.model ?? 'unknown'}, Node.js ${process.version}\n`)
for (const [name, load] of Object.entries(benches)) {
  if (asked.size === 0 || asked.has(name)) await (await load()).run(asked.get(name))
}
