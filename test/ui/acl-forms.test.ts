import type { Page } from 'playwright-core'
import t from 'tap'
import { signed, signingKey } from '../acl/auth/signing.js'
import { until } from '../support/until.js'
import { startBrowser } from './support/browser.js'
import { follow, holdWrites, runStories } from './support/site.js'

const click = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click()
const rules = (page: Page) => page.getByRole('textbox', { name: 'Rules' })

const key = signingKey('ES256')
const method = (Name: string) => ({ Name, Type: 'jwt', Config: { JWTValidationPubKeys: [key.pem] } })

runStories(
  t,
  await startBrowser(t),
  {
    'an edit of a policy or a role reports a concurrent change': async (t, site) => {
      const policy = await site.ok('PUT', '/v1/acl/policy', { Name: 'team', Rules: 'operator = "write"' })
      const role = await site.ok('PUT', '/v1/acl/role', { Name: 'team', Policies: [{ Name: 'team' }] })
      const page = await site.open(t, `#/access/policies?id=${policy.ID}`)
      await rules(page).fill('operator = "write"\nkeyring = "read"')
      await site.ok('PUT', `/v1/acl/policy/${policy.ID}`, { Name: 'team', Rules: 'operator = "read"' })
      await page
        .getByRole('alert')
        .filter({ hasText: /This policy was changed.*operator = "read"/ })
        .waitFor()
      t.equal(await page.getByRole('button', { name: 'Save' }).isDisabled(), true)
      await site.inspect(t, page, 'policy-conflict')
      await click(page, 'Discard my edit')
      t.equal(await rules(page).inputValue(), 'operator = "read"')

      await follow(page, `#/access/roles?id=${role.ID}`)
      await page.getByLabel('Policies').waitFor()
      await page.getByLabel('Description').fill('mine')
      await site.ok('PUT', `/v1/acl/role/${role.ID}`, { Name: 'team' })
      await click(page, 'Keep my edit')
      await click(page, 'Save')
      await page.getByRole('link', { name: /team.*mine/ }).waitFor()
      t.notOk((await site.ok('GET', `/v1/acl/role/${role.ID}`)).Policies, 'the revoked policy stays revoked')
    },

    'a save loses to a change that arrives before it': async (t, site) => {
      const { ID } = await site.ok('PUT', '/v1/acl/policy', { Name: 'race', Rules: 'operator = "write"' })
      const page = await site.open(t, `#/access/policies?id=${ID}`)
      const release = await holdWrites(page)
      await page.getByLabel('Description').fill('mine')
      await click(page, 'Save')
      await site.ok('PUT', `/v1/acl/policy/${ID}`, { Name: 'race', Rules: '' })
      release()
      await page.getByText('This policy was changed').waitFor()
      t.match(await site.ok('GET', `/v1/acl/policy/${ID}`), { Rules: /^$/, Description: /^$/ })
      await site.ok('DELETE', `/v1/acl/policy/${ID}`)
      await page.getByText('This policy was deleted').waitFor()
      t.equal(await page.getByLabel('Description').inputValue(), 'mine')
    },

    'text that is typed during the save of a policy stays': async (t, site) => {
      const { ID } = await site.ok('PUT', '/v1/acl/policy', { Name: 'typing', Rules: '' })
      const page = await site.open(t, `#/access/policies?id=${ID}`)
      const release = await holdWrites(page)
      await page.getByLabel('Description').fill('one')
      await click(page, 'Save')
      await page.getByLabel('Description').fill('one two')
      release()
      await click(page, 'Save')
      await page.getByRole('link', { name: /typing.*one two/ }).waitFor()
      t.equal((await site.ok('GET', `/v1/acl/policy/${ID}`)).Description, 'one two')
    },

    'a new auth method does not replace one of the same name': async (t, site) => {
      const before = await site.ok('PUT', '/v1/acl/auth-method', { ...method('taken'), Description: 'first' })
      const page = await site.open(t, '#/access/methods?new=1')
      await page.getByLabel('Name').fill('taken')
      await page.getByRole('textbox', { name: 'Configuration' }).fill(JSON.stringify(before.Config))
      await click(page, 'Create')
      await page.getByText('the auth method already exists').waitFor()
      t.strictSame(await site.ok('GET', '/v1/acl/auth-method/taken'), before)
    },

    "a token's form shows all its grants, and its dialog deletes only what it showed": async (t, site) => {
      const Description = 'Token of the deployment pipeline of the payments team in production, eu-1'
      const token = await site.ok('PUT', '/v1/acl/token', {
        Description,
        ServiceIdentities: [{ ServiceName: 'web', Datacenters: ['dc1'] }],
        NodeIdentities: [{ NodeName: 'db-7', Datacenter: 'dc1' }],
        TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { Name: 'api' } }],
        ExpirationTTL: '1h',
      })
      const page = await site.open(t, '#/access/tokens')
      const title = page.locator('.row strong', { hasText: Description })
      await until('the description is not cut', () =>
        title.evaluate(one => Reflect.get(one, 'scrollWidth') === Reflect.get(one, 'clientWidth')),
      )
      await site.inspect(t, page, 'tokens-long')
      await title.click()
      const facts = page.locator('form .facts')
      t.match(await facts.textContent(), /Expires.*\d:\d\d.*web, only in dc1.*db-7, only in dc1.*builtin\/service api/)
      await site.inspect(t, page, 'token')
      await click(page, 'Delete')
      await page.getByRole('heading', { name: `Delete the token "${Description}"?` }).waitFor()
      await site.ok('PUT', `/v1/acl/token/${token.AccessorID}`, { Description: 'now in use elsewhere' })
      await page.locator('form > h2', { hasText: 'now in use elsewhere' }).waitFor()
      await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
      await page.getByText('the token has been changed').waitFor()
      await click(page, 'Cancel')
      await click(page, 'Delete')
      await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
      await page.getByRole('link', { name: 'Master Token' }).click()
      await click(page, 'Delete')
      await page.getByText('This token is in use').waitFor()
      await site.inspect(t, page, 'token-in-use')
    },

    'a page from the back/forward cache has no token after a logout': async (t, site) => {
      const page = await site.open(t, '#/access')
      const home = page.url()
      await page.getByRole('link', { name: 'Tokens' }).click()
      await page.getByText('Master Token').waitFor()
      await page.evaluate('window.isFirstPage = true')
      await page.goto(`http://localhost:${site.agent.http}/v1/status/leader`)
      await page.goto(home)
      await click(page, 'Log out')
      await page.getByText('You have not logged in').waitFor()
      // Playwright loses track of a page that comes from the cache.
      const session = await page.context().newCDPSession(page)
      const evaluate = async (expression: string): Promise<unknown> =>
        (await session.send('Runtime.evaluate', { expression })).result.value
      await evaluate('history.go(-2)')
      await until('the first page is restored', () => evaluate('window.isFirstPage'))
      t.notMatch(await evaluate('document.body.innerText'), 'Master Token')
      await until('it is denied', () => evaluate('document.body.innerText.includes("do not have permission")'))
      t.equal(await evaluate('sessionStorage.length'), 0)
    },

    'a logout discards the secret of a login while the agent is unreachable': async (t, site) => {
      await site.ok('PUT', '/v1/acl/auth-method', method('ci'))
      await site.ok('PUT', '/v1/acl/binding-rule', { AuthMethod: 'ci', BindType: 'service', BindName: 'web' })
      const page = await site.open(t, '#/access')
      await click(page, 'Log out')
      await page.getByText('Log in with a JWT').click()
      await page.getByLabel('Auth method').fill('ci')
      await page
        .getByLabel('JWT')
        .last()
        .fill(await signed({ exp: Math.floor(Date.now() / 1000) + 60 }, key))
      await page.getByRole('button', { name: 'Log in' }).last().click()
      await page.getByText('Register service "web"').waitFor()
      await page.route('**/v1/**', route => route.abort())
      await click(page, 'Log out')
      await page.getByText('the token of that login was not deleted').waitFor()
      t.equal(await page.evaluate('sessionStorage.length'), 0)
      await site.inspect(t, page, 'logout-unreachable')
    },
  },
  { hasAcls: true },
)
