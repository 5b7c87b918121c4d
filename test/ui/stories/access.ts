import type { Browser, Page } from 'playwright-core'
import type { Test } from 'tap'
import { signed, signingKey } from '../../acl/auth/signing.js'
import { startAgent } from '../../support/agent-process.js'
import { accessibilityViolations, screenshot, visit } from '../support/browser.js'

const secret = '0d7b4d0a-6f0e-4f9b-9f0a-6d1f5a3c2b10'

/**
 * An anonymous user is prompted to log in. After a login, the UI shows only what the token may read. A management token
 * can create policies and tokens.
 */
export async function access(t: Test, browser: Browser): Promise<void> {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: secret, agent: secret } }
  const agent = await startAgent(t, {
    conf: {
      'acl.json': { acl },
      'two.json': {
        services: [{ name: 'web', token: secret }, { name: 'db', token: secret }, { name: 'tokenless' }],
      },
    },
  })
  const put = (where: string, body: unknown): Promise<Response> =>
    agent.api(where, { method: 'PUT', body: JSON.stringify(body), headers: { 'X-Consul-Token': secret } })
  const key = signingKey('ES256')
  await put('/v1/acl/auth-method', { Name: 'ci', Type: 'jwt', Config: { JWTValidationPubKeys: [key.pem] } })
  const rules = 'service "web" { policy = "read" } node "n1" { policy = "read" }'
  await put('/v1/acl/policy', { Name: 'web-team', Rules: rules })
  await put('/v1/acl/role', { Name: 'web-team', Policies: [{ Name: 'web-team' }] })
  await put('/v1/acl/binding-rule', { AuthMethod: 'ci', BindType: 'role', BindName: 'web-team' })
  const { page, errors, go } = await visit(browser, agent)
  const urls: string[] = []
  page.on('request', request => urls.push(request.url()))
  for (const name of [
    '',
    'services/web',
    'nodes',
    'changes',
    'kv',
    'sessions',
    'queries',
    'events',
    'files',
    'templates',
  ]) {
    await go(`#/${name}`)
    await page.reload()
    await page.getByText('This page requires an ACL token.').waitFor()
    t.equal(await page.locator('.notice').count(), 0, `#/${name} has the login form, and no error`)
  }

  await go('#/access')
  await page.getByText('You have not logged in').waitFor()
  await page.getByText('Log in with a JWT').click()
  await page.getByLabel('Auth method').fill('ci')
  await page
    .getByLabel('JWT')
    .last()
    .fill(await signed({ exp: Math.floor(Date.now() / 1000) + 60 }, key))
  t.strictSame(await accessibilityViolations(page), [], 'login')
  await screenshot(page, 'login')
  await page.getByRole('button', { name: 'Log in' }).last().click()
  await page.getByText('service "web"').first().waitFor()
  await go('#/services')
  await page.getByRole('link', { name: 'web' }).waitFor()
  t.equal(await page.getByText('1 service', { exact: true }).count(), 1, 'db is hidden')
  const token = await page.evaluate<string>('sessionStorage.getItem("muster-token")')
  t.match(token, /^[0-9a-f-]{36}$/, 'the token is stored for the tab')
  const exposed = JSON.stringify([urls, page.url(), await page.context().storageState()])
  t.notMatch(exposed, token, 'it is in no URL, cookie or lasting storage')
  await go('#/files')
  await page.getByText('You do not have permission to do this').waitFor()
  await page.getByText(/agent "n1"/).waitFor()
  await put('/v1/agent/service/maintenance/web?enable=true', undefined)
  await go('#/changes')
  await page.getByRole('row', { name: /maintenance of web.*the caller is hidden without acl:read/ }).waitFor()
  await go('#/services/web')
  await page.getByText('unknown, because the token lacks agent:read').waitFor()
  await go('#/nodes')
  await page.getByText('1 node; your token lacks agent:read').waitFor()
  await page.getByRole('link', { name: /^maintenance n1 .*its problems are unknown without agent:read/ }).waitFor()
  await screenshot(page, 'nodes-denied')
  await go('#/services/db')
  await page.getByText('ACLs hide entries from your token.').waitFor()
  await go('#/services/absent')
  await page.getByText('There is no service absent').waitFor()
  await go('#/kv')
  await page.getByText('You do not have permission to view this').waitFor()
  await go('#/access')
  await page.getByRole('button', { name: 'Log out' }).click()
  await page.getByText('You have not logged in').waitFor()
  t.equal(await page.evaluate('sessionStorage.getItem("muster-token")'), null, 'logging out removes it')
  const left = await agent.api('/v1/acl/tokens?authmethod=ci', { headers: { 'X-Consul-Token': secret } })
  t.strictSame(await left.json(), [], 'logging out deletes the token')

  const unused = 'service "x" { policy = "read" } node "x" { policy = "read" } key "x" { policy = "read" }'
  await put('/v1/acl/policy', { Name: 'unused', Rules: unused })
  await put('/v1/acl/token/00000000-0000-0000-0000-000000000002', { Policies: [{ Name: 'unused' }] })
  for (const [hash, title] of [
    ['#/services', 'Services'],
    ['#/nodes', 'Nodes'],
    ['#/kv', 'Key/value'],
  ] as const) {
    await go(hash)
    await page.getByRole('heading', { name: title, level: 1 }).waitFor()
    await page.getByText('ACLs may hide entries, because you have not logged in.').waitFor()
  }
  await go('#/access')

  await logIn(page, 'a-wrong-one')
  await page.getByText('ACL not found').waitFor()
  await logIn(page, secret)
  await page.getByText('global-management').waitFor()
  t.strictSame(await accessibilityViolations(page), [], 'the current token')
  await screenshot(page, 'access')
  for (const hash of ['#/', '#/services']) {
    await go(hash)
    const notice = page.getByRole('alert').filter({ hasText: 'tokenless' })
    t.match(await notice.textContent(), /service:write on "tokenless".*muster acl agent-tokens/, hash)
  }
  await go('#/files')
  await page.getByText('two.json').first().click()
  await page.locator('.lines').getByText('"db"').waitFor()
  t.notMatch(await page.content(), secret, 'a secret in a file is not shown')
  await makeToken(t, page, go)
  // The browser console logs every denied request, including the one with the wrong secret.
  t.strictSame(
    errors.filter(error => !error.includes('status of 403')),
    [],
  )
}

async function logIn(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token secret').fill(token)
  await page.getByRole('button', { name: 'Log in' }).first().click()
}

/** Visits the list of each ACL kind, then creates a policy and a token that uses it. */
async function makeToken(t: Test, page: Page, go: (hash: string) => Promise<void>): Promise<void> {
  const kinds = [
    ['tokens', 'Master Token'],
    ['policies', 'global-management'],
    ['roles', 'web-team'],
    ['methods', 'ci'],
    ['rules', 'ci'],
  ] as const
  for (const [kind, shown] of kinds) {
    await go(`#/access/${kind}`)
    await page.getByText(shown).first().waitFor()
    t.strictSame(await accessibilityViolations(page), [], kind)
    await screenshot(page, kind)
  }
  await go('#/access/policies?new=1')
  await page.getByLabel('Name').fill('web-read')
  await page.getByRole('textbox', { name: 'Rules' }).fill('service "web" { policy = "read" }')
  t.strictSame(await accessibilityViolations(page), [], 'the policy form')
  await screenshot(page, 'policy')
  await page.getByRole('button', { name: 'Create' }).click()
  await page.getByRole('link', { name: 'web-read' }).waitFor()
  await go('#/access/tokens?new=1')
  await page.getByLabel('Policies').fill('web-read')
  await page.getByRole('button', { name: 'Create' }).click()
  await page.getByText('Its secret is shown once').waitFor()
  await logOutAndIn(page, go, (await page.locator('.copyable code').textContent()) ?? '')
  await page.getByRole('heading', { name: 'web-read' }).waitFor()
}

async function logOutAndIn(page: Page, go: (hash: string) => Promise<void>, token: string): Promise<void> {
  await go('#/access')
  await page.getByRole('button', { name: 'Log out' }).click()
  await logIn(page, token)
}
