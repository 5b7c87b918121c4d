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
