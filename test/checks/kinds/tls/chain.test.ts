import { randomBytes } from 'node:crypto'
import { createSecureContext, createServer } from 'node:tls'
import t, { type Test } from 'tap'
import { createCertificate, newKey, readIssuer } from '../../../../src/lib/tls/index.js'
import { listening } from '../../../support/listening.js'
import { runWritten } from '../../definition.js'

const day = 86_400_000
const now = Date.now()

interface Issued {
  readonly cert: string
  readonly key: string
}

const keys = new Map<string, ReturnType<typeof newKey>>()

/** Certificates with the same name have the same key. The one named `shop` is a server's. */
function issue(name: string, daysLeft: number, issuer?: Issued, lifetimeDays = 3000): Issued {
  const key = keys.get(name) ?? newKey('P-256')
  keys.set(name, key)
  const notAfter = now + daysLeft * day
  const cert = createCertificate({
    commonName: name,
    key,
    serial: randomBytes(8),
    notBefore: notAfter - lifetimeDays * day,
    notAfter,
    ...(name === 'shop' ? { kind: 'end', names: { ip: ['127.0.0.1'] } } : { kind: 'ca' }),
    ...(issuer && { issuer: readIssuer(issuer.cert, issuer.key) }),
  })
  return { cert, key: String(key.export({ type: 'pkcs8', format: 'pem' })) }
}

async function check(t: Test, sent: readonly Issued[], trusted: readonly Issued[], written = {}): Promise<string> {
  const port = await listening(t, createServer({ key: sent[0]?.key, cert: sent.map(({ cert }) => cert).join('') }))
  const ca = trusted.map(({ cert }) => cert)
  const tls = { context: () => createSecureContext({ ca }), trustedCas: () => ca, serverName: () => '' }
  const { status, output } = await runWritten({ tls: `127.0.0.1:${port}`, ...written }, tls)
  return `${status}: ${output.replace(/^The certificate "shop" of \S+ | on \d{4}-\d\d-\d\d/g, '')}`
}

const root = issue('root', 2000.5)
const middle = issue('middle', 1000.5, root)
const shop = issue('shop', 300.5, middle)

void t.test('a TLS check reports the first expiry in the chain that clients verify', async t => {
  const oldRoot = issue('old root', -1)
  const own = 'passing: expires, in 300 days'
  const expiring = 'critical: depends on the CA "middle", which expires, in 2 days'
  for (const [title, sent, trusted, expected] of [
    ['its own', [middle], [root], own],
    ['an intermediate', [issue('middle', 2.5, root)], [root], expiring],
    ['an expired one', [issue('middle', -1, root)], [root], 'critical: depends on the CA "middle", which expired'],
    ['the root', [middle], [issue('root', 20.5)], 'warning: depends on the CA "root", which expires, in 20 days'],
    ['in another order', [root, issue('middle', 2.5, root)], [root], expiring],
    ['a renewed intermediate', [issue('middle', -1, root), middle], [root], own],
    ['an unrelated certificate', [middle, issue('other', 1)], [root], own],
    ['an old cross-signature', [middle, issue('root', -1, oldRoot)], [oldRoot, root], own],
    ['an old copy of the root', [middle, issue('root', 1)], [root], own],
  ] as const)
    t.equal(await check(t, [shop, ...sent], trusted), expected, title)
  t.equal(await check(t, [shop, issue('middle', 2.5, root)], [], { tls_skip_verify: true }), expiring, 'not verified')
})

void t.test('the default limits of a TLS check shrink with the lifetime of the certificate', async t => {
  for (const [lifetime, daysLeft, written, status] of [
    [6, 5.9, {}, 'passing'],
    [6, 2, {}, 'passing'],
    [6, 1.8, {}, 'warning'],
    [6, 0.4, {}, 'critical'],
    [6, 5.9, { tls_critical_days: 7 }, 'critical'],
    [6, 5.9, { tls_warning_days: 28 }, 'warning'],
    [6, 2.9, { tls_critical_days: 3 }, 'critical'],
    [6, 3.1, { tls_critical_days: 3 }, 'passing'],
    [90, 27.9, {}, 'warning'],
    [90, 6.9, {}, 'critical'],
    [398, 28.1, {}, 'passing'],
    [398, 7.1, {}, 'warning'],
  ] as const) {
    const result = await check(t, [issue('shop', daysLeft, middle, lifetime), middle], [root], written)
    t.equal(result.split(':')[0], status, `${daysLeft} of ${lifetime} days, ${JSON.stringify(written)}`)
  }
  const shortChain = [issue('shop', 0.4, middle, 0.5), issue('middle', 2, root, 7)]
  t.match(await check(t, shortChain, [root]), /^passing/, 'the limits also apply to a short-lived intermediate')
})
