import t from 'tap'
import { enterpriseKeys, entryKeys, runKeys } from '../../../src/checks/schema/common-keys.js'
import { checkKinds, kindsOf } from '../../../src/checks/schema/index.js'
import { completeCheck } from '../../../src/config/complete/index.js'
import { validateText } from '../../../src/config/index.js'
import { accepts } from '../../../src/lib/json/decoders.js'

const tables = [...checkKinds.map(kind => kind.keys), entryKeys, runKeys, enterpriseKeys]
const rows = tables.flatMap(table => Object.entries(table))
const keys = new Map(rows)

/** A non-empty value for a key of a check. */
const someValue = (key: string): unknown => (keys.get(key)?.value === 'texts' ? ['true'] : '10s')

t.test('no two check kinds share a name, a config key or an API field name', async t => {
  const once = (what: string, all: readonly string[]): void => {
    t.strictSame(
      all.filter((one, i) => all.indexOf(one) !== i),
      [],
      what,
    )
  }
  once(
    'names',
    checkKinds.map(kind => kind.name),
  )
  once(
    'keys',
    rows.map(([key]) => key),
  )
  once(
    'API field names, ignoring case',
    rows.flatMap(([, { api = [] }]) => api.map(spelling => spelling.toLowerCase())),
  )
})

for (const kind of checkKinds) {
  t.test(`${kind.name} checks are recognized by their config keys, and all their options can be persisted`, async t => {
    for (const target of kind.targets) {
      t.ok(Object.hasOwn(kind.keys, target), `"${target}" is a key of this kind`)
      const inside = JSON.stringify({ id: 'x', [target]: someValue(target) })
      t.strictSame(
        validateText('bare.json', inside, 'json').diagnostics.flatMap(one =>
          one.severity === 'error' ? [one.code] : [],
        ),
        ['bare-check'],
        `a file that holds "${target}" without a check around it is recognised`,
      )
    }
    for (const [key, { aliasOf }] of Object.entries(kind.keys))
      if (aliasOf !== undefined) t.ok(keys.has(aliasOf), `"${key}" is an alias of an existing key`)
    const own = Object.fromEntries(kind.targets.map(target => [target, someValue(target)]))
    const written = kind.variantOf === undefined ? own : { ...own, args: ['true'] }
    t.strictSame(kindsOf(written), [kind.name], 'its target keys select only this kind')
    const options = kind.options({ ...kind.example, ...written })
    t.equal(options.type, kind.name)
    t.strictSame(
      Object.keys({ type: '', ...kind.storedOptions }).sort(),
      Object.keys(options).sort(),
      'every option is persisted',
    )
    for (const [name, decoder] of Object.entries(kind.storedOptions))
      t.ok(accepts(decoder, options[name as keyof typeof options]), `${name} is accepted when it is read again`)
    const text = JSON.stringify(completeCheck({ name: 'x' }, { checkOutputMaxSize: 4096 }).problems)
    const offered = !kind.polled || kind.variantOf !== undefined || text.includes(` ${kind.targets[0]}`)
    t.ok(offered, 'the error for a check without a kind suggests this kind')
  })
}
