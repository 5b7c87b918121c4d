import t from 'tap'
import { startAgent } from '../../support/agent-process.js'
import { startApiStub, type StubResponse } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'
import { muster } from '../../support/muster.js'

const numbered = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ key: `k${1000 + i}`, flags: i, value: btoa(`value ${i}`) }))
const lines = (label: string, entries: readonly { key: string }[]): string =>
  entries.map(({ key }) => `${label}: ${key}\n`).join('')
const firstKey = { 'PUT /v1/kv/k1000': { body: true } }

t.test('kv import writes many keys, large values and repeated keys as single writes would', async t => {
  const agent = await startAgent(t, { dev: true })
  const large = { key: 'k1100', flags: 0, value: Buffer.alloc(512 * 1024, 1).toString('base64') }
  const repeated = { key: 'k1199', flags: 7, value: btoa('last') }
  const entries = [...numbered(200).with(100, large), repeated]
  const result = await muster(['kv', 'import', '-'], { agent, input: JSON.stringify(entries) })
  t.strictSame(result, { code: 0, out: lines('Imported', entries), err: '' })
  t.strictSame(JSON.parse((await muster(['kv', 'export'], { agent })).out), entries.toSpliced(199, 1))
})

t.test('kv import writes the keys before a rejected one, and none after it', async t => {
  const agent = await startAgent(t, { dev: true })
  const rejected = { 'large': 600_000, ['k'.repeat(5000)]: 1, 'line\n': 1 }
  for (const [key, size] of Object.entries(rejected)) {
    const all = numbered(200).with(100, { key, flags: 0, value: Buffer.alloc(size).toString('base64') })
    const { code, out, err } = await muster(['kv', 'import', '-'], { agent, input: JSON.stringify(all) })
    t.strictSame([code, out], [1, lines('Imported', all.slice(0, 100))])
    t.match(err, `Error: Failed writing data for key ${key.trim()}`)
    t.strictSame(JSON.parse((await muster(['kv', 'export'], { agent })).out), all.slice(0, 100))
  }
})

t.test('kv import names the keys of a transaction whose outcome is unknown', async t => {
  const entries = numbered(200)
  for (const failure of [{ status: 500, body: 'leadership lost' }, { hangsUp: true }]) {
    const responses: StubResponse[] = [{}, failure]
    const { port, requests } = await startApiStub(t, { ...firstKey, 'PUT /v1/txn': () => responses.shift() ?? {} })
    const { code, out, err } = await commandLine(['kv', 'import', JSON.stringify(entries)], { port })
    t.strictSame([code, out], [1, lines('Imported', entries.slice(0, 65))])
    t.match(err, `${lines('May have been imported', entries.slice(65, 129))}Error: Failed writing data for key k1065`)
    t.equal(requests.filter(request => request.startsWith('PUT')).length, 3)
  }
})

t.test('kv import suspects no write if its first request fails', async t => {
  const agent = await startAgent(t, { dev: true })
  const { err } = await muster(['kv', 'import', '-datacenter=dc9', JSON.stringify(numbered(3))], { agent })
  t.match(err, /^Error: Failed writing data for key k1000: .*No path to datacenter/)
})

t.test('an interrupted kv import names the keys that it was writing', async t => {
  const entries = numbered(200)
  const interrupted = new AbortController()
  const { port } = await startApiStub(t, { ...firstKey, 'PUT /v1/txn': () => (interrupted.abort(), {}) })
  const args = ['kv', 'import', JSON.stringify(entries)]
  const { code, out, err } = await commandLine(args, { port, interrupted: interrupted.signal })
  t.strictSame([code, out], [1, 'Imported: k1000\n'])
  t.equal(err, `${lines('May have been imported', entries.slice(1, 65))}Error: the import was interrupted\n`)
})
