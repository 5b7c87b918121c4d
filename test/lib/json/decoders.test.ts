import t from 'tap'
import * as json from '../../../src/lib/json/decoders.js'

const server = json.object({ name: json.string, hasCatalog: json.renamed('carries', json.optional(json.boolean)) })
const message = json.object({
  servers: json.list(server, 2),
  tags: json.withDefault(json.map(json.string), {}),
  role: json.orElse(json.oneOf('server', 'client'), 'client'),
})

void t.test('an object gets its defaults, and loses unknown fields and surplus items', async t => {
  const servers = [{ name: 'a', carries: true, added: 1 }, { name: 'b' }, 'not read']
  t.strictSame(message({ servers, role: 'witness' }), {
    servers: [{ name: 'a', hasCatalog: true }, { name: 'b' }],
    tags: {},
    role: 'client',
  })
})

void t.test('renamed fields are encoded under their keys, also within lists', async t => {
  const encoded = json.encode(message, { servers: [{ name: 'a', hasCatalog: false }], tags: {}, role: 'server' })
  t.strictSame(encoded, { servers: [{ name: 'a', carries: false }], tags: {}, role: 'server' })
})

void t.test('a mismatch has its path, what was expected and the value, which its message does not quote', async t => {
  const servers = [{ name: 'a' }, { name: 'b', carries: 'secret' }]
  t.throws(() => message({ servers }), {
    name: 'Error',
    where: 'servers[1].carries',
    expected: 'true or false',
    value: 'secret',
  })
  t.throws(() => message({ servers }), { message: /^ is not true or false$/ })
  t.throws(() => message({ servers: [], tags: { a: null } }), { name: 'Error', where: 'tags.a' })
  t.throws(() => json.decode(message, {}, error => new Error(error.where + error.message)), {
    message: 'servers is missing',
  })
})

void t.test('the getters of a class are encoded like plain fields', async t => {
  class Credentials {
    readonly #key = 'a'
    get current(): string {
      return this.#key
    }
  }
  t.strictSame(json.encode(json.object({ current: json.renamed('now', json.string) }), new Credentials()), { now: 'a' })
})
