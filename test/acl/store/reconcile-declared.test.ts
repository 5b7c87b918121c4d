import { randomUUID } from 'node:crypto'
import t from 'tap'
import type { DeclaredAclObject } from '../../../src/policy/index.js'
import { Catalog } from '../../../src/catalog/index.js'
import {
  deletePolicy,
  destroyLegacyToken,
  reconcileDeclaredAcls,
  initializeAcls,
  updateToken,
  type DeclaredAclEntry,
} from '../../../src/acl/store/index.js'
import { systemClock } from '../../../src/lib/async/clock.js'
import { deferred } from '../../../src/lib/async/deferred.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { errorMessage } from '../../../src/lib/errors.js'
import { EmptyArray } from '../../support/empty.js'
import { engines, type TestEngine } from '../../support/engines.js'
import { until } from '../../support/until.js'
import { addPolicy, jwtConfig, now, assertRejected, run, tokenRequest } from './requests.js'

const noGrants = { policies: [], serviceIdentities: [], nodeIdentities: [], templatedPolicies: [] }
const policy = (name: string, rules = ''): DeclaredAclObject => ({
  kind: 'policy',
  name,
  description: '',
  rules,
  datacenters: [],
})
const role = (name: string, policies: readonly string[]): DeclaredAclObject => ({
  kind: 'role',
  name,
  description: '',
  ...noGrants,
  policies,
})
const token = (name: string, given: { readonly roles?: readonly string[]; readonly local?: boolean } = {}) =>
  ({
    kind: 'token',
    name,
    description: name,
    accessor: '',
    secretFile: name,
    local: false,
    roles: [],
    ...noGrants,
    ...given,
  }) satisfies DeclaredAclObject
const method: DeclaredAclObject = {
  kind: 'auth-method',
  name: 'ci',
  description: '',
  type: 'jwt',
  displayName: '',
  maxTokenTtl: milliseconds(0),
  tokenLocality: '',
  config: jwtConfig,
}
const rule: DeclaredAclObject = {
  kind: 'binding-rule',
  name: 'all',
  description: '',
  authMethod: 'ci',
  selector: '',
  bindType: 'role',
  bindName: 'r',
}

/** The files of a server, which a test rewrites. */
class Files {
  entries: readonly DeclaredAclEntry[] = []
  #changed = deferred()

  /** The number of rounds started. */
  rounds = 0

  get changed(): Promise<void> {
    this.rounds++
    return this.#changed.promise
  }

  write(...definitions: readonly DeclaredAclObject[]): void {
    this.entries = definitions.map((definition, i) => ({ definition, location: `acl.hcl:${i + 1}` }))
    this.#changed.resolve()
    this.#changed = deferred()
  }
}

async function open(t: { teardown(run: () => unknown): unknown }, engine: TestEngine) {
  const store = await engine.open(systemClock)
  const catalog = await Catalog.open({ store, clock: systemClock })
  const closed = new AbortController()
  const running: Promise<void>[] = []
  t.teardown(async () => {
    closed.abort()
    await Promise.all(running)
    catalog.close()
    await store.close()
  })
  await run(catalog, initializeAcls({ now }))
  const secrets = new Map<string, string>()
  const errors: string[] = []
  /** Runs the reconciler with these files and returns a function that stops it. */
  const startReconciler = (server: string, source: Files): (() => Promise<void>) => {
    const end = new AbortController()
    const done = reconcileDeclaredAcls(
      {
        catalog,
        source,
        server,
        clock: systemClock,
        assertSelector: () => undefined,
        secretOf: ({ secretFile }) => {
          const secret = secrets.get(secretFile) ?? randomUUID()
          secrets.set(secretFile, secret)
          return secret
        },
        onDone: () => undefined,
        onError: ({ name }, location, error) => errors.push(`${location} ${name}: ${errorMessage(error)}`),
      },
      AbortSignal.any([end.signal, closed.signal]),
    )
    running.push(done)
    return () => {
      end.abort()
      return done
    }
  }
  return { catalog, startReconciler, secrets, errors }
}

const namesOf = ({ policies, roles, authMethods, tokens }: Catalog): string =>
  [policies, roles, authMethods, tokens]
    .flatMap(table => table.all().map(one => ('name' in one ? one.name : one.description)))
    .sort()
    .join()

const builtin = ['Anonymous Token', 'builtin/global-read-only', 'global-management']
const holding = (...names: readonly string[]): string => [...builtin, ...names].sort().join()

for (const engine of engines(t)) {
  void t.test(`ACL objects track the config files that declare them; API-made ones stay (${engine.name})`, async t => {
    const { catalog, startReconciler, secrets, errors } = await open(t, engine)
    await addPolicy(catalog, 'by-hand')
    const files = new Files()
    // Ordered so that each entry refers to a later one.
    const declared = { accessor: randomUUID().toUpperCase() }
    files.write({ ...token('admin', { roles: ['r'] }), ...declared }, rule, method, role('r', ['p']), policy('p'))
    startReconciler('s1', files)
    await until('the declared objects exist', () => namesOf(catalog) === holding('admin', 'by-hand', 'ci', 'p', 'r'))
    await until('the binding rule exists', () => catalog.bindingRules.all().length === 1)
    const { accessor, secret } = catalog.tokens.all().find(({ description }) => description === 'admin') ?? {}
    t.equal(secret, secrets.get('admin'))
    t.equal(accessor, declared.accessor)

    const id = catalog.policies.named('p')?.id ?? ''
    await assertRejected(catalog, deletePolicy(id), 'the policy "p" is declared at acl.hcl:5: change it there', 409)
    const change = updateToken(tokenRequest({ accessor: accessor ?? '' }), now)
    await assertRejected(catalog, change, 'the token "admin" is declared at acl.hcl:1: change it there', 409)
    // The legacy API identifies tokens by their secrets.
    const destroy = destroyLegacyToken(secret ?? '')
    await assertRejected(catalog, destroy, 'the token "admin" is declared at acl.hcl:1: change it there', 409)

    secrets.set('admin', randomUUID())
    const admin = { ...token('admin', { local: true }), accessor: declared.accessor.toLowerCase() }
    files.write(policy('p', 'operator = "read"'), policy('q'), admin, policy('by-hand'))
    await until('the changes are applied', () => namesOf(catalog) === holding('admin', 'by-hand', 'p', 'q'))
    t.match(catalog.policies.get(id), { rules: 'operator = "read"' }, 'the same policy as before')
    t.equal(catalog.tokens.withSecret(secret ?? ''), undefined)
    t.match(catalog.tokens.withSecret(secrets.get('admin') ?? ''), { accessor, local: true, roles: EmptyArray })
    await until('the name conflict is reported', () => errors.length > 0)
    t.match(errors[0], /^acl.hcl:4 by-hand: there is already a policy "by-hand", which was created through the API/)

    files.write()
    await until('only the API-created policy remains', () => namesOf(catalog) === holding('by-hand'))
    t.strictSame(catalog.aclOrigins.all(), [])
  })
}

void t.test('a new leader deletes ACL objects that its config no longer declares, unless it declares none', async t => {
  const [engine] = engines(t)
  if (engine === undefined) throw new Error('there is no engine')
  const { catalog, startReconciler } = await open(t, engine)
  const [first, second, without] = [new Files(), new Files(), new Files()]
  first.write(policy('p'), policy('q'))
  second.write(policy('p'))
  const leave = startReconciler('s1', first)
  await until('both policies exist', () => namesOf(catalog) === holding('p', 'q'))
  await leave()
  const end = startReconciler('s2', without)
  without.write()
  await until('a reconciliation round has finished', () => without.rounds > 1)
  await end()
  t.equal(namesOf(catalog), holding('p', 'q'))
  startReconciler('s3', second)
  await until('the policy that s3 does not declare is deleted', () => namesOf(catalog) === holding('p'))
  t.match(catalog.aclOrigins.all(), [{ server: 's3', name: 'p' }])
})
