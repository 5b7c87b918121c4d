import type { Browser } from 'playwright-core'
import type { Test } from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { until } from '../../support/until.js'
import { visit } from '../support/browser.js'

/** A user who edits a key that has changed meanwhile sees the conflict and chooses a value. */
export async function keyConflict(t: Test, browser: Browser): Promise<void> {
  const agent = await startAgent(t, { dev: true })
  const put = (value: string): Promise<Response> => agent.api('/v1/kv/app/limit', { method: 'PUT', body: value })
  const value = async (): Promise<string> => (await agent.api('/v1/kv/app/limit?raw')).text()
  await put('10')
  const { page, errors, go } = await visit(browser, agent)
  await go('#/kv?key=app/limit')
  const field = page.getByRole('textbox', { name: 'Value' })
  await field.fill('20')
  await put('15')
  await page.getByText('This key was changed while you were editing it').waitFor()
  t.equal(await page.getByRole('button', { name: 'Save' }).isDisabled(), true)
  t.equal(await value(), '15')
  await page.getByRole('button', { name: 'Keep my edit' }).click()
  await page.getByRole('button', { name: 'Save' }).click()
  await until('the value is saved', async () => (await value()) === '20')

  const flags = '18446744073709551615'
  await agent.api(`/v1/kv/app/limit?flags=${flags}`, { method: 'PUT', body: 'a\r\nb\nc\r\n' })
  await until('the editor shows the new value', async () => (await field.inputValue()) === 'a\nb\nc\n')
  await field.press('Control+Home')
  await field.pressSequentially('xy\n')
  await page.getByRole('button', { name: 'Save' }).click()
  await until('the edit is written', async () => (await value()).startsWith('x'))
  t.equal(await value(), 'xy\r\na\r\nb\nc\r\n', 'line endings are preserved')
  t.match(await (await agent.api('/v1/kv/app/limit')).text(), new RegExp(`"Flags": ?${flags}`), 'flags are preserved')

  await go('#/kv?at=app/')
  await page.getByRole('button', { name: 'Delete all below' }).click()
  await page.getByRole('heading', { name: 'Delete 1 key below app/?' }).waitFor()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click()
  await page.getByText('No key begins with app/').waitFor()
  t.strictSame(errors, [])
}

/** A user finds out where a key and a query are declared, and cannot edit the key. */
export async function declaredData(t: Test, browser: Browser): Promise<void> {
  const data = `{
    kv: [{ key: "app/flag", value: "on" }, { key: "app/counter", value: "0", initial: true }],
    prepared_queries: [{ name: "db", service: { service: "db" } }],
  }`
  const missing = { kv: [{ prefix: 'gone/', directory: 'gone' }] }
  const agent = await startAgent(t, { dev: true, shortPaths: true, conf: { 'data.json5': data, 'gone.json': missing } })
  const { page, errors, go } = await visit(browser, agent)
  await go('#/kv?at=app/')
  const row = page.getByRole('link', { name: 'flag read-only, from conf/data.json5:2' })
  await row.waitFor()
  t.equal(await page.getByRole('button', { name: 'Delete all below' }).count(), 0)
  await row.click()
  await page.getByRole('link', { name: 'conf/data.json5:2', exact: true }).waitFor()
  const field = page.getByRole('textbox', { name: 'Value' })
  t.strictSame([await field.inputValue(), await field.isEditable()], ['on', false])
  t.equal(await page.getByRole('button', { name: /Save|Delete/ }).count(), 0)
  await go('#/kv?key=app/counter')
  await page.getByRole('button', { name: 'Save' }).waitFor()
  await go('#/queries')
  await page.getByRole('link', { name: 'conf/data.json5:3' }).waitFor()
  await go('#/')
  await page.getByRole('link', { name: 'The files for a declaration in conf/gone.json:3 cannot be read' }).click()
  t.match(page.url(), /#\/files\?file=conf%2Fgone.json&line=3$/)
  t.strictSame(errors, [])
}
