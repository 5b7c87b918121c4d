import t from 'tap'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'

void t.test('kv delete sends no request without a key, or with a condition that would be ignored', async t => {
  const { port, requests } = await startApiStub(t, {})
  for (const args of [
    [],
    ['-recurse'],
    [''],
    ['-cas', 'a'],
    ['-cas', '-modify-index=0', 'a'],
    ['-cas', '-modify-index=x', 'a'],
    ['-modify-index=1', 'a'],
    ['-cas', '-modify-index=1', '-recurse', 'a'],
  ])
    t.equal((await commandLine(['kv', 'delete', ...args], { port })).code, 1, args.join(' '))
  t.strictSame(requests, [])
})
