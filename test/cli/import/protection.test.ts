import t from 'tap'
import { importAll } from '../../../src/migration/import/import.js'
import type { ClusterPair } from '../../../src/migration/import/types.js'

interface Cluster {
  readonly hasAcls?: boolean
  readonly defaultPolicy?: string
  /** The resources that need no token, before and after the first write. */
  readonly open?: readonly string[]
  readonly openLater?: readonly string[]
  readonly keys?: readonly string[]
  readonly token?: object
}

function fakeClient({
  hasAcls = true,
  defaultPolicy = 'deny',
  open = [],
  openLater = open,
  keys = [],
  token,
}: Cluster) {
  const writes: string[] = []
  const respond = (path: string, query: object, body: string): unknown => {
    if (path === '/v1/kv/') return 'separator' in query ? [] : keys
    if (path === '/v1/acl/token/accessor') return token
    if (path !== '/v1/internal/acl/authorize') return path === '/v1/acl/token/self' ? {} : []
    const checks = JSON.parse(body) as readonly { readonly Resource: string }[]
    return checks.map(({ Resource }) => ({ Allow: (writes.length === 0 ? open : openLater).includes(Resource) }))
  }
  const client = {
    writes,
    withToken: () => client,
    request: async (_method: string, path: string, query = {}, body = '') => ({
      status: !hasAcls && path.includes('/acl/') ? 401 : 200,
      headers: { 'x-consul-default-acl-policy': defaultPolicy },
      body: JSON.stringify(respond(path, query, body)),
    }),
    get: async (path: string) => (path === '/v1/acl/tokens' && token !== undefined ? [token] : []),
    put: async (path: string) => writes.push(path),
  }
  return client
}

const token = { AccessorID: 'accessor', SecretID: 'secret' }

/** Imports a key and a token. Returns the paths written, and the error if there is one. */
async function run(source: Cluster, destination: Cluster, allowUnprotected = false) {
  const from = fakeClient({ keys: ['db'], token, ...source })
  const to = fakeClient(destination)
  const error = await importAll({ from, to } as unknown as ClusterPair, { isDryRun: false, allowUnprotected }).then(
    () => '',
    String,
  )
  return { writes: to.writes, error }
}

const imported = { writes: ['/v1/acl/token'], error: '' }

void t.test('import writes nothing to a destination that would serve protected data to anyone', async t => {
  const allowing = { defaultPolicy: 'allow' }
  for (const [source, destination, exposed] of [
    [{}, { hasAcls: false }, 'keys (db)'],
    [allowing, { ...allowing, hasAcls: false }, 'keys (db)'],
    [{}, { open: ['key'] }, 'keys (db)'],
    [{}, allowing, 'keys (db)'],
    [allowing, { ...allowing, open: ['acl'] }, 'token secrets'],
  ] as const) {
    const { writes, error } = await run(source, destination)
    t.match(error, `to read ${exposed}, but the destination would not require a token; nothing was written`)
    t.strictSame(writes, [])
  }
  t.strictSame(await run({}, {}), imported)
  t.strictSame(await run({}, { open: ['key'] }, true), imported, '-allow-unprotected')
  t.strictSame(await run(allowing, { ...allowing, open: ['key'], openLater: [] }), imported, 'the copied rules deny')
})

void t.test('import stops after the ACL objects if they have opened the destination', async t => {
  t.match((await run({}, { openLater: ['key'] })).error, 'only ACL objects were written')
})

void t.test('import does not copy a token whose secret it cannot see', async t => {
  for (const SecretID of ['', '<hidden>']) {
    const { writes, error } = await run({ token: { ...token, SecretID } }, {})
    t.match(error, 'the secrets of tokens are hidden')
    t.strictSame(writes, [])
  }
})
