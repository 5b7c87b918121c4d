import type { Page, Route } from 'playwright-core'
import t from 'tap'
import { until } from '../support/until.js'
import { startBrowser } from './support/browser.js'
import { follow, holdWrites, logIn, runStories, type Site } from './support/site.js'

async function put({ ok }: Site, keys: readonly string[], value = 'v'): Promise<void> {
  for (let at = 0; at < keys.length; at += 64) {
    const batch = keys.slice(at, at + 64).map(Key => ({ KV: { Verb: 'set', Key, Value: btoa(value) } }))
    await ok('PUT', '/v1/txn', batch)
  }
}

async function keysBelow({ call }: Site, prefix: string): Promise<readonly string[]> {
  const all = (await (await call('GET', '/v1/kv/?keys')).json()) as readonly string[]
  return all.filter(key => key.startsWith(prefix))
}

const valueOf = async ({ call }: Site, key: string): Promise<string> =>
  (await call('GET', `/v1/kv/${encodeURIComponent(key)}?raw`)).text()

const click = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click()
const confirm = (page: Page, name = 'Delete'): Promise<void> =>
  page.getByRole('dialog').getByRole('button', { name }).click()
const editor = (page: Page) => page.getByRole('textbox', { name: 'Value' })

runStories(t, await startBrowser(t), {
  'a navigation closes the dialog that deletes a folder': async (t, site) => {
    await put(site, ['prod/db', 'prod/tmp/a'])
    const page = await site.open(t, '#/kv?at=prod/')
    await page.getByRole('link', { name: 'tmp/' }).click()
    await page.getByRole('link', { name: 'a', exact: true }).waitFor()
    await click(page, 'Delete all below')
    await page.getByRole('heading', { name: 'Delete 1 key below prod/tmp/?' }).waitFor()
    await page.goBack()
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    await page.goForward()
    await page.getByRole('link', { name: 'a', exact: true }).waitFor()
    t.equal(await page.getByRole('dialog').count(), 0)
  },

  'the deletion of a prefix names its folders and locks, and spares a later key': async (t, site) => {
    const many = Array.from({ length: 150 }, (_, at) => `web/${at}`)
    await put(site, [...many, 'web', 'web2', 'webshop/cart'])
    const { ID } = await site.ok('PUT', '/v1/session/create', { Node: 'n1' })
    await site.ok('PUT', `/v1/kv/webshop/leader?acquire=${ID}`, 'me')
    const page = await site.open(t, '#/kv?at=webshop/')
    await page.getByRole('link', { name: 'leader locked' }).waitFor()
    await page.getByRole('searchbox').fill('web')
    await page.getByRole('link', { name: 'webshop/ folder 1 lock' }).waitFor()
    await page.getByRole('link', { name: 'web', exact: true }).waitFor()
    await site.inspect(t, page, 'keys-locked')
    await click(page, 'Delete all below')
    await page.getByRole('heading', { name: 'Delete 154 keys with the prefix "web"?' }).waitFor()
    const [folders, locks, all] = await page.locator('dialog pre').allTextContents()
    t.strictSame([folders, locks], ['web/ (150 keys)\nwebshop/ (2 keys)', 'webshop/leader'])
    t.strictSame(all?.split('\n'), await keysBelow(site, 'web'))
    await site.inspect(t, page, 'keys-delete')
    await put(site, ['web/late'])
    await confirm(page)
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    t.strictSame(await keysBelow(site, 'web'), ['web/late'])
  },

  'nothing is deleted if a key has changed since the dialog opened': async (t, site) => {
    await put(site, [...Array.from({ length: 100 }, (_, at) => `edited/${at}`), 'edited/z'])
    const page = await site.open(t, '#/kv')
    for (const [hash, button] of [
      ['#/kv?at=edited/', 'Delete all below'],
      ['#/kv?key=edited/z', 'Delete'],
    ] as const) {
      await follow(page, hash)
      await click(page, button)
      await page.getByRole('dialog').waitFor()
      await put(site, ['edited/z'], button)
      if (button === 'Delete')
        await until('the page has the edit', async () => (await editor(page).inputValue()) === button)
      await confirm(page)
      await page.getByText('Nothing was deleted. edited/z has changed').waitFor()
      t.equal((await keysBelow(site, 'edited/')).length, 101)
    }
  },

  'a long deletion shows its progress, asks before it is left, and can be stopped': async (t, site) => {
    await put(
      site,
      Array.from({ length: 200 }, (_, at) => `big/${at}`),
    )
    const page = await site.open(t, '#/kv')
    await page.getByRole('link', { name: 'big/' }).click()
    const held: Route[] = []
    await page.route('**/v1/txn', async route => {
      if (route.request().postData()?.includes('delete-cas')) held.push(route)
      else await route.continue()
    })
    await click(page, 'Delete all below')
    await confirm(page)
    await page.getByText('Deleted 0 of 200 keys').waitFor()
    await site.inspect(t, page, 'keys-deleting')
    const dismissed = page.waitForEvent('dialog').then(dialog => dialog.dismiss())
    await page.evaluate('setTimeout(() => history.back())')
    await dismissed
    await click(page, 'Stop')
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    await (await until('a deletion is sent', () => held[0])).continue()
    await page.getByText('The first 64 of 200 keys were deleted. You stopped the deletion.').waitFor()
    t.equal((await keysBelow(site, 'big/')).length, 136)
    if (!site.isClient) return

    const Rules = 'key_prefix "big/" { policy = "write" } key "big/99" { policy = "read" }'
    await site.ok('PUT', '/v1/acl/policy', { Name: 'big', Rules })
    const { SecretID = '' } = await site.ok('PUT', '/v1/acl/token', { Policies: [{ Name: 'big' }] })
    await follow(page, '#/access')
    await click(page, 'Log out')
    await logIn(page, SecretID)
    await follow(page, '#/kv?at=big/')
    await click(page, 'Delete all below')
    await confirm(page)
    await page.getByText('Nothing was deleted. Your token may not write big/99.').waitFor()
  },

  'a session is not ended if it has acquired a key that the dialog did not show': async (t, site) => {
    const { ID } = await site.ok('PUT', '/v1/session/create', { Node: 'n1', Name: 'cron', Behavior: 'delete' })
    await site.ok('PUT', `/v1/kv/held/a?acquire=${ID}`)
    const page = await site.open(t, '#/sessions?q=cron')
    await click(page, 'End')
    t.match(await page.getByRole('dialog').textContent(), /These keys are deleted.*held\/a/)
    await site.ok('PUT', `/v1/kv/held/b?acquire=${ID}`)
    await confirm(page, 'End')
    await page.getByText('it has acquired another lock').waitFor()
    await click(page, 'Cancel')
    await page.getByRole('link', { name: 'held/b' }).waitFor()
    await click(page, 'End')
    await confirm(page, 'End')
    await until('its keys are deleted', async () => (await keysBelow(site, 'held/')).length === 0)
  },

  'text that is typed during a save stays, and can be saved': async (t, site) => {
    await put(site, ['typing'])
    const page = await site.open(t, '#/kv?key=typing')
    const release = await holdWrites(page)
    await editor(page).fill('one')
    await click(page, 'Save')
    await editor(page).fill('one two')
    release()
    await until('the first text is saved', async () => (await valueOf(site, 'typing')) === 'one')
    await click(page, 'Save')
    await page.getByText('Saved').waitFor()
    t.strictSame([await editor(page).inputValue(), await valueOf(site, 'typing')], ['one two', 'one two'])
  },

  '"Saved" disappears when someone else changes or deletes the key': async (t, site) => {
    await put(site, ['saved'])
    const page = await site.open(t, '#/kv?key=saved')
    for (const method of ['PUT', 'DELETE']) {
      await editor(page).fill(`before ${method}`)
      await click(page, 'Save')
      await page.getByText('Saved', { exact: true }).waitFor()
      await site.ok(method, '/v1/kv/saved', method === 'PUT' ? 'theirs' : undefined)
      await page.getByText('Saved', { exact: true }).waitFor({ state: 'detached' })
    }
    t.equal(await page.getByText('There is no key saved').count(), 1)
  },

  'a link, Back and a reload ask before they discard an edit': async (t, site) => {
    await put(site, ['unsaved/key'])
    const page = await site.open(t, '#/kv?at=unsaved/')
    await page.getByRole('link', { name: 'key', exact: true }).click()
    await editor(page).fill('draft')
    const url = page.url()
    for (const script of ['document.querySelector("nav a").click()', 'history.back()', 'location.reload()']) {
      const dismissed = page.waitForEvent('dialog').then(dialog => dialog.dismiss())
      await page.evaluate(`setTimeout(() => ${script})`)
      await dismissed
      await until('the URL is that of the key', async () => (await page.evaluate('location.href')) === url)
      t.equal(await editor(page).inputValue(), 'draft', script)
    }
    page.once('dialog', dialog => void dialog.accept())
    await page.evaluate('history.back()')
    await page.getByRole('link', { name: 'key', exact: true }).click()
    t.equal(await editor(page).inputValue(), 'v')
  },

  'a key with empty or dot segments is searched, created, edited and deleted under its own name': async (t, site) => {
    const page = await site.open(t, '#/kv')
    for (const prefix of ['/shop', '.', '..', 'a//']) {
      await page.getByRole('searchbox').fill(prefix)
      await page.getByRole('heading', { name: `No key begins with ${prefix}`, exact: true }).waitFor()
    }
    for (const key of ['odd//dd', '..']) {
      await follow(page, '#/kv?new=1')
      await page.getByLabel('Key', { exact: true }).fill(key)
      await editor(page).fill('é')
      await click(page, 'Save')
      await page.getByText(/^revision \d+/).waitFor()
      t.strictSame(await keysBelow(site, key.slice(0, 2)), [key])
      t.equal(await editor(page).inputValue(), 'é')
      await editor(page).fill('2')
      await click(page, 'Save')
      await page.getByText('Saved').waitFor()
      await click(page, 'Delete')
      await confirm(page)
      await page.getByRole('searchbox').waitFor()
      t.strictSame(await keysBelow(site, key.slice(0, 2)), [])
    }
  },

  'a watch that fails shows its own error, and the others go on': async (t, site) => {
    const page = await site.open(t, '#/kv')
    await page.getByRole('searchbox').fill('x'.repeat(20_000))
    await page.getByText('too long for the web UI').waitFor()
    // The agent redirects this path, which is no JSON.
    await follow(page, '#/nodes/.')
    await page.getByText('unexpected response with status 301').waitFor()
    await page.getByRole('link', { name: 'Key/value' }).click()
    await put(site, ['alive'])
    await page.getByRole('link', { name: 'alive' }).waitFor()
    t.equal(await page.locator('.stale-note').count(), 0)
  },

  'the key of an empty folder and a binary key can be deleted': async (t, site) => {
    await put(site, ['empty/'], '')
    await put(site, ['binary'], '\xff\xfe')
    const page = await site.open(t, '#/kv?at=empty/')
    await page.getByRole('link', { name: '(the key of this folder)' }).click()
    for (const key of ['empty/', 'binary']) {
      await follow(page, `#/kv?key=${encodeURIComponent(key)}`)
      await click(page, 'Delete')
      await confirm(page)
      await page.getByRole('searchbox').waitFor()
      t.strictSame(await keysBelow(site, key), [])
    }
  },

  'long keys are shown in full': async (t, site) => {
    const names = ['eu', 'us'].map(
      region => `feature_flags_of_the_checkout_service_in_${region}_production_new_payment`,
    )
    await put(
      site,
      [...names, 'short'].map(name => `long/${name}`),
    )
    const page = await site.open(t, '#/kv?at=long/')
    await page.getByRole('link', { name: 'short' }).waitFor()
    const cut = `[...document.querySelectorAll('.row, .row > *')]
      .filter(one => one.scrollWidth > one.clientWidth || one.scrollHeight > one.clientHeight + 1).length`
    await until('no name is cut', async () => (await page.evaluate(cut)) === 0)
    await site.inspect(t, page, 'keys-long')
    await page.getByRole('link', { name: /_eu_/ }).click()
    await editor(page).waitFor()
    await site.inspect(t, page, 'key-long')
  },
})
