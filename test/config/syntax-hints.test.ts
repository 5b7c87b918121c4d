import t from 'tap'
import { diagnosticLine, type ConfigFormat } from '../../src/config/index.js'
import { diagnosticsOf, hintsOf, valuesOf } from './hint-support.js'

const web = { service: { name: 'web' } }

/** The format, a file whose wrong part is between « and », what the hint proposes for that part, and what was meant. */
const proposals: readonly (readonly [ConfigFormat, string, RegExp, unknown])[] = [
  ['json', '{"service": {"name": «web»}}', /quotes: (".*")/, web],
  ['json', '{service: {name: «\u201cweb\u201d»}}', /quotes: (".*")/, web],
  ['json', '{bind_addr: «192.0.2.1» // mine\n}', /quotes: (".*")/, { bind_addr: '192.0.2.1' }],
  ['json', '{server: «True»}', /write (\w+) in/, { server: true }],
  ['json', '{datacenter«=»"a"}', /write "(.)"/, { datacenter: 'a' }],
  ['json', '{server: true«;» datacenter: "a"}', /write "(.)"/, { server: true, datacenter: 'a' }],
  ['json', '{data_dir: "C:«\\»muster"}', /write (\S+) for/, { data_dir: 'C:\\muster' }],
  ['json', '{«#» note\n}', /start with (.*)/, {}],
  ['json', '«»', /write (\S+) if/, {}],
  ['hcl', 'service { name = «web» }', /quotes: (".*")/, web],
  ['hcl', 'retry_interval = «10s» # often', /quotes: (".*")/, { retry_interval: '10s' }],
  ['hcl', 'retry_join = [«10.0.0.1:8301»]', /quotes: (".*")/, { retry_join: ['10.0.0.1:8301'] }],
  ['hcl', 'server = «TRUE»', /write (\w+) in/, { server: true }],
  ['hcl', 'server«:» true', /write "(.)"/, { server: true }],
  ['hcl', 'server «»true', /put "(.)" after server/, { server: true }],
  ['hcl', 'datacenter = <<END\na\n«»', /write (\w+) on/, { datacenter: 'a\n' }],
  ['hcl', '/* note «»server = true', /close it with (.*)/, { server: true }],
]

t.test('the text that a syntax error proposes makes the file valid, with the value that was meant', t => {
  for (const [format, marked, pattern, meant] of proposals) {
    const hint = hintsOf({ format, text: marked.replace(/[«»]/g, '') })
    const fixed = { format, text: marked.replace(/«.*»/, () => pattern.exec(hint)?.[1] ?? '!') }
    t.strictSame(diagnosticsOf(fixed).map(diagnosticLine), [], `${marked}: ${hint}`)
    t.strictSame(valuesOf(fixed), meant, marked)
  }
  t.end()
})

t.test('the wrapper that a hint proposes for the inside of a service works in JSON and in HCL', t => {
  const [, json = '', hcl = ''] =
    /wrap it: (.*), or in HCL (.*)/.exec(hintsOf({ format: 'hcl', text: 'name = "web"' })) ?? []
  t.strictSame(JSON.parse(json.replace('...', '"name": "web"')), web)
  t.strictSame(valuesOf({ format: 'hcl', text: hcl.replace('...', 'name = "web"') }), web)
  const list = /such as (.*)/.exec(hintsOf({ format: 'json', text: '[{"name": "web"}]' }))?.[1] ?? ''
  t.strictSame(JSON.parse(list.replace('...', '{"name": "web"}')), { services: [web.service] })
  t.end()
})

t.test('the block that a hint proposes for a repeated block is valid', t => {
  const text = 'service { name = "a" }\nservice { name = "b" }'
  const block = /write (\w+) \{/.exec(hintsOf({ format: 'hcl', text }))?.[1] ?? ''
  t.strictSame(valuesOf({ format: 'hcl', text: text.replaceAll('service', block) }), {
    services: [{ name: 'a' }, { name: 'b' }],
  })
  t.end()
})

t.test('a syntax error proposes no text that would change the value or be invalid', t => {
  const whole = /put the whole value in straight double quotes$/
  const cases: readonly (readonly [ConfigFormat, string, RegExp])[] = [
    ['json', '{check: {http: http://localhost/health}}', whole],
    ['json', '{check: {notes: two words}}', whole],
    ['json', '{data_dir: /var/lib/muster}', whole],
    ['json', '{data_dir: data\\new}', whole],
    ['hcl', 'check { tcp = localhost:80 }', whole],
    ['hcl', 'serf_lan_allowed_cidrs = [10.0.0.0/8]', whole],
    ['hcl', 'node_name = null', /remove the key$/],
    ['hcl', 'template "web" { contents = "a" }', /^remove the label$/],
    ['hcl', 'prepared_queries { name = "q"\nservice { service = "a" }\nservice { near = "b" } }', /into one block$/],
  ]
  for (const [format, text, hint] of cases) t.match(hintsOf({ format, text }), hint, text)
  t.end()
})
