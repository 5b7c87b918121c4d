import t from 'tap'
import { validateText } from '../../src/config/index.js'
import { expandTemplates } from '../../src/config/resolve/address-template.js'
import { templateDiagnostics } from '../../src/consumers/template/index.js'

/** A template whose wrong part is between « and », and what the hint proposes for that part. */
type Case = readonly [string, RegExp]

const original = (marked: string): string => marked.replace(/[«»]/g, '')
const pasted = ([marked, pattern]: Case, hint: string): string =>
  marked.replace(/«.*»/, () => pattern.exec(hint)?.[1] ?? '{{')

t.test('the text that a hint proposes for a template compiles', t => {
  const hints = (contents: string): readonly string[] =>
    validateText('a.json', JSON.stringify({ template: { contents, destination: 'out' } }), 'json')
      .templates.flatMap(templateDiagnostics)
      .map(({ hint = '' }) => hint)
  const cases: readonly Case[] = [
    ['{{ «servce» "web" }}', /mean "(\w+)"/],
    ['{{ $name := 1 }}{{ «$nme» }}', /mean "(.+)"/],
    ['{{ key "a" «»', /add (.*)/],
    ['{{ key "a«» }}', /add (.*)/],
    ['{{ (key "a"«» }}', /add (.*)/],
    ['{{/* note «»', /end it with (.*)/],
  ]
  for (const one of cases) {
    const [hint = ''] = hints(original(one[0]))
    t.match(hint, one[1], one[0])
    t.strictSame(hints(pasted(one, hint)), [], one[0])
  }
  t.end()
})

t.test('the text that a hint proposes for an address template works inside the string of a file', t => {
  const machine = [{ name: 'eth0', address: '10.0.0.1', family: 4, prefix: 8, isDefault: true }] as const
  const cases: readonly Case[] = [
    ['{{ GetPrivateInterfaces «» }}', /add (.*), or/],
    ['{{ GetPrivateInterfaces «» }}', /, or (.*)/],
    ['{{ «GetPrivatIP» }}', /mean "(\w+)"/],
    ['{{ GetAllInterfaces | include `network` `«10/x»` | attr `address` }}', /e\.g\. "(.*?)"/],
    ['{{ GetAllInterfaces | include `type` `«v4»` | attr `address` }}', /write (\w+)/],
    ['{{ GetAllInterfaces | unique `«ip»` | attr `address` }}', /write "(\w+)"/],
    ['{{ GetAllInterfaces | «limit `one`» | attr `address` }}', /e\.g\. (.*)/],
  ]
  for (const one of cases) {
    const failed = expandTemplates(original(one[0]), () => machine)
    const text = JSON.parse(`"${pasted(one, failed.kind === 'error' ? failed.hint : '')}"`) as string
    t.strictSame(
      expandTemplates(text, () => machine),
      { kind: 'text', text: '10.0.0.1' },
      one[0],
    )
  }
  t.end()
})
