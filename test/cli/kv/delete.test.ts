import t from 'tap'
import { startApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'

void t.test('kv delete sends no request without a key, or with a condition that would be ignored', async t => {
  const { port, requests } = await startApiStub(t, {})
  for (const args of [
    [],
    ['-recurse'],
    [''],
    ['-all'],
    ['-recurse', '-all', 'app/'],
    ['-cas', 'a'],
    ['-cas', '-modify-index=0', 'a'],
    ['-cas', '-modify-index=x', 'a'],
    ['-modify-index=1', 'a'],
    ['-cas', '-modify-index=1', '-recurse', 'a'],
  ])
    t.equal((await commandLine(['kv', 'delete', ...args], { port })).code, 1, args.join(' '))
  t.strictSame(requests, [])
})

void t.test('a deletion from the whole store needs -all', async t => {
  const { port, requests } = await startApiStub(t, { 'DELETE /v1/kv/': { body: true } })
  const rejected = { code: 1, err: /covers the whole store.*add -all/s }
  for (const prefix of ['', '/', '//'])
    t.match(await commandLine(['kv', 'delete', '-recurse', prefix], { port }), rejected, `"${prefix}"`)
  for (const prefix of ['/', '//'])
    t.match(await commandLine(['kv', 'sync', '-delete', '.', prefix], { port }), rejected, `"${prefix}"`)
  t.match(await commandLine(['kv', 'sync', '-all', '.', '/'], { port }), { code: 1, err: 'without -delete' })
  t.strictSame(requests, [])
  for (const prefix of [[], [''], ['/']])
    t.equal((await commandLine(['kv', 'delete', '-recurse', '-all', ...prefix], { port })).code, 0)
  t.strictSame(requests, Array(3).fill('DELETE /v1/kv/?recurse='))
})
