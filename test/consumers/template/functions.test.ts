import fs from 'node:fs'
import t from 'tap'
import { formatTime } from '../../../src/consumers/template/formats/time-layout.js'
import { instance, Rig } from './support.js'

const rig = new Rig(t)
const { api } = rig
api.set('/v1/health/service/web', [
  instance('b', 'w2', { Tags: ['z', 'v1.0'], Meta: { v: '1.0', n: '10' }, Address: '::1' }),
  instance('a', 'w9', { Tags: ['z'], Port: 81, Meta: { n: '9' } }),
  instance('a', 'w10', {}, { CheckID: 'c', Status: 'warning', Output: 'slow', Definition: { Interval: '1m' } }),
  instance('c', 'w3', {}, { CheckID: '_node_maintenance', Status: 'critical' }),
  instance('c', 'w4', {}, { CheckID: 'c', Status: 'warning' }, { CheckID: 'd', Status: 'critical' }),
])
api.set('/v1/health/service/mail', [
  instance('a', 'm1', {
    Priority: 0,
    Ports: [
      { Name: 'smtp', Port: 25, Default: true },
      { Name: 'imap', Port: 143 },
    ],
  }),
  instance('a', 'm2'),
])
api.set('/v1/health/service/web?dc=far&near=_agent', [instance('b', 'f1'), instance('a', 'f2')])
api.set('/v1/health/service/web?filter=Service.Port+%3D%3D+81', [instance('a', 'w9')])
api.set('/v1/query/near-web/execute', { Service: 'web', Nodes: [instance('b', 'q2'), instance('a', 'q1')] })
api.set('/v1/catalog/services?names-only=', { web: ['z', 'a'], db: ['a'] })
const oddNames = { 'z.web': 'z.web', 'a b/c@d|e': 'a%20b%2Fc%40d%7Ce', '..': '%2E.', 'é': '%C3%A9', 'a\nb': 'unused' }
api.set('/v1/catalog/services?dc=odd&names-only=', Object.fromEntries(Object.keys(oddNames).map(name => [name, []])))
for (const path of Object.values(oddNames))
  api.set(`/v1/health/service/${path}`, [instance('a', path, { Tags: ['t'] })])
api.set('/v1/catalog/nodes?dc=odd', [{ Node: 'a b' }])
api.set('/v1/catalog/node/a%20b', { Node: { Node: 'a b', Address: 'found' } })
api.set('/v1/catalog/nodes', [{ Node: 'b' }, { Node: 'a', Meta: { k: 'v' } }])
api.set('/v1/catalog/node/a', {
  Node: { Node: 'a' },
  Services: { x: { ID: 'x', Service: 'web' }, y: { ID: 'y', Service: 'db' } },
})
api.set('/v1/catalog/node/gone', 'null')
api.set('/v1/catalog/datacenters', ['near', 'far'])
api.set('/v1/status/leader?dc=near', '"10.0.0.1:8300"')
api.set('/v1/status/leader?dc=far', 'No path to datacenter', { status: 500 })
api.setKey('a', 'é')
api.setKey('empty', '')
api.setKey('binary', Buffer.from([255, 0]))
api.set(
  '/v1/kv/p?recurse=',
  `[${['p/', 'p/a', 'p/d/', 'p/d/b'].map(key => `{"Key":"${key}","Value":"MQ==","Flags":18446744073709551615}`).join()}]`,
)
fs.writeFileSync(rig.path('included'), 'text')

const ids = (query: string): string => `{{range ${query}}}{{.ID}} {{end}}`
const json = (text: string): string => `(parseJSON \`${text}\`)`

const outputs: readonly (readonly [template: string, output: string])[] = [
  [ids('service "web"'), 'w9 w2 '],
  [
    '{{range service "web|any"}}{{.ID}}={{.Status}} {{end}}',
    'w10=warning w9=passing w2=passing w3=maintenance w4=critical ',
  ],
  [ids('service "web" "warning,critical"') + ids('service "V1.0.web"') + ids('service ""'), 'w10 w4 w2 '],
  [ids('service "web@far~_agent"'), 'f1 f2 '],
  [ids('service "web" "Service.Port == 81"') + ids('service "web" "critical" "Service.Port == 81"'), 'w9 '],
  [ids('query "near-web"'), 'q1 q2 '],
  ...['service .Name', 'service (print "t." .Name "|any")'].map(
    query => [`{{range services "@odd"}}${ids(query)}{{end}}`, '%2E. a%20b%2Fc%40d%7Ce z.web %C3%A9 '] as const,
  ),
  [`{{range services "@odd"}}{{end}}${ids('service "z.web"')}`, 'w9 w2 '],
  ['{{range nodes "@odd"}}{{(node .Node).Node.Address}}{{end}}', 'found'],
  [
    '{{range split "," "10.0.0.1,::1,10.0.0.1:80,fe80::1%e,256.0.0.1,"}}{{if isIP .}}{{.}} {{end}}{{end}}',
    '10.0.0.1 ::1 ',
  ],
  ...(
    [
      ["a: \"x\ny\"\nb: 'it''s\n\nok'", '{"a":"x y","b":"it\'s\\nok"}'],
      [
        'a:\n  - b: [1,\n2, # ]\n{c: "]\n"}\n]\n    d: |\n      "x\n      [\n',
        '{"a":[{"b":[1,2,{"c":"] "}],"d":"\\"x\\n[\\n"}]}',
      ],
      ["a: {\r\nb: 1\r\n}\r\nc: it's", '{"a":{"b":1},"c":"it\'s"}'],
    ] as const
  ).map(([yaml, output]) => [`{{parseYAML ${JSON.stringify(yaml)} | toJSON}}`, output] as const),
  ['{{range service "web"}}{{.Address}} {{.Tags}} [{{.ServiceMeta.v}}];{{end}}', '10.0.0.1 [z] [];::1 [v1.0 z] [1.0];'],
  ['{{range service "mail"}}{{.Priority}} {{.Ports}};{{end}}', '0 [{smtp 25 true} {imap 143 false}];1 [];'],
  ['{{range (node).Services}}{{.Priority}}{{len .Ports}}{{end}}', '1010'],
  ['{{(index (service "web") 0).Port}}', '81'],
  [
    '{{range service "web|warning"}}{{range .Checks}}{{.Output}} {{.Definition.IntervalDuration}}{{end}}{{end}}',
    'slow 1m0s',
  ],
  ['{{services | toJSON}}', '[{"Name":"db","Tags":["a"]},{"Name":"web","Tags":["a","z"]}]'],
  [
    '{{range nodes}}{{.Node}}{{.Meta.k}}{{end}} {{range (node).Services}}{{.ID}}{{end}} {{node "gone" | toJSON}}',
    'avb yx {"Node":null,"Services":null}',
  ],
  ['{{datacenters}} {{datacenters true}}', '[far near] [near]'],
  [
    '{{key "/a"}}{{key "../../a"}} {{key "binary" | base64Encode}} {{keyExists "empty"}} {{keyExists "no"}}',
    'éé /wA= true false',
  ],
  ['{{keyOrDefault "empty" "x"}}{{key_or_default "no" "y"}}{{keyOrDefault "a" "z"}}', 'xyé'],
  [
    '{{range safeLs "p"}}{{.Key}} {{.Flags}}{{end}};{{range tree "p"}}{{.Path}} {{end}}{{len (ls "no")}}',
    'a 18446744073709551615;p/a p/d/b 0',
  ],
  ['{{tree "p" | explode}} {{(tree "p" | byKey).d.b.Key}}', 'map[a:1 d:map[b:1]] b'],
  [
    '{{range $k, $v := services | byTag}}{{$k}}{{len $v}}{{end}} {{range $k, $v := service "web" | byPort}}{{$k}} {{end}}',
    'a2z1 80 81 ',
  ],
  ['{{range $k, $v := service "web" | byMeta "n|int,v"}}{{$k}} {{end}}', '00009__no_v_ 00010_1_0 '],
  [
    `{{env "STAGE"}} {{envOrDefault "EMPTY" "x"}}{{envOrDefault "toString" "y"}} {{file ${JSON.stringify(rig.path('included'))}}}`,
    'test y text',
  ],
  ['{{sockaddr "GetInterfaceIP \\"lo\\""}} {{timestamp "unix" | len}}', '127.0.0.1 10'],
  [
    '{{scratch.SetX "a" 1}}{{scratch.SetX "a" 2}}{{scratch.MapSet "m" "z" 1}}{{scratch.MapSet "m" "b" 2}}{{scratch.MapSetX "m" "b" 3}}{{scratch.Get "a"}} {{scratch.MapValues "m"}} {{scratch.Key "q"}}',
    '1 [2 1] false',
  ],
  ['{{define "a"}}<{{.}}>{{end}}{{executeTemplate "a" "x" | toUpper}}', '<X>'],
  [
    `{{mergeMap ${json('{"a":"","b":{"c":1}}')} ${json('{"a":2,"b":{"c":2,"d":2}}')}}} {{mergeMapWithOverride ${json('{"a":1}')} ${json('{"a":0}')}}} {{explodeMap ${json('{"a/b":1}')}}}`,
    'map[a:2 b:map[c:1 d:2]] map[a:0] map[a:map[b:1]]',
  ],
  [
    `{{$l := split "," "a,b"}}{{contains "a" $l}} {{in "abc" "d"}} {{$w := ${json('["a","c"]')}}}{{containsAll $w $l}} {{containsAny $w $l}} {{containsNone $w $l}} {{containsNotAll $w $l}}`,
    'true false false true false true',
  ],
  ['{{range loop 2}}{{.}}{{end}}{{range loop "4" 6}}{{.}}{{end}}', '0145'],
  [
    '{{subtract 4 1}} {{-7 | divide 2}} {{7 | divide 2.0}} {{modulo 3 -7}} {{add 9223372036854775807 1}} {{maximum 1 2.5}} {{minimum 2 3}} {{multiply 2 3}}',
    '-3 -3 3.5 -1 -9223372036854775808 2.5 2 6',
  ],
  [
    '{{parseInt ""}} {{parseInt "+07"}} {{parseUint "18446744073709551615"}} {{parseFloat "1e6"}} {{parseBool "T"}}',
    '0 7 18446744073709551615 1e+06 true',
  ],
  [`{{toTitle "ab-cd e_f it's 1st"}} {{toUpper "ßé"}} {{toLower "ΑΣ"}}`, "Ab-Cd E_f It's 1St ßÉ ασ"],
  [
    '{{trim "é-" "é-a-é"}}{{trimSpace "\\u00a0b\\n"}}{{trimPrefix "x" "xc"}}{{trimSuffix "x" "dx"}} {{replaceAll "a" "$&" "ab"}} {{replaceAll "" "-" "é"}}',
    'abcd $&b -é-',
  ],
  [
    '{{split "," " a,,b " | join "+"}} {{splitToMap "," "=" "a,b=1=2"}} {{indent 1 "a\\n\\nb"}}',
    'a++b map[b:1=2]  a\n\n b',
  ],
  [
    '{{base64URLEncode "??>a"}} {{base64URLDecode "Pz8-YQ=="}} {{base64Decode "YQ==\\n"}} {{slice (md5sum "é") 0 6}} {{slice (sha256Hex "") 0 6}} {{slice (hmacSHA256Hex "a" "b") 0 6}}',
    'Pz8-YQ== ??>a a 66ddcd e3b0c4 cb448b',
  ],
  [
    '{{regexReplaceAll "a*" "X" "baa😀"}} {{regexReplaceAll `(?P<n>a)|b` "[$1|${n}|$1x|$$]" "ab"}} {{regexMatch "^.$" "é"}}',
    'XbX😀X [a|a||$][|||$] true',
  ],
  [
    `{{$j := ${json('{"b":[1000000,{}],"a":"<é"}')}}}{{$j.b}} {{toJSON $j}} {{toUnescapedJSON $j.a}} {{toJSONPretty $j.b}} {{key "binary" | toJSON}}`,
    '[1e+06 map[]] {"a":"\\u003cé","b":[1000000,{}]} "<é" [\n  1000000,\n  {}\n] "\\ufffd\\u0000"',
  ],
  [
    '{{parseYAML "a: yes\\nb: 010\\nc: &x {d: 12:30}\\ne: {<<: *x}\\nf: !!binary aGk=\\n80: ~" | printf "%v"}}',
    'map[80:<nil> a:true b:8 c:map[d:12:30] e:map[d:12:30] f:hi]',
  ],
  [
    `{{toYAML ${json(`{"a10":[{"x":[],"y":"1"},[2]],"a2":"a\\nb","q":"it's #1","t":"a\\tb","w":"${'word '.repeat(17)}end"}`)}}}`,
    `a2: |-\n  a\n  b\na10:\n- x: []\n  "y": "1"\n- - 2\nq: 'it''s #1'\nt: "a\\tb"\nw: ${'word '.repeat(15)}word\n  word end`,
  ],
  [
    `{{toTOML ${json('{"t":[{"x":1}],"m":{"k.x":{"a":["b"]}},"z":true,"n":null}')}}}`,
    'z = true\n\n[m]\n  [m."k.x"]\n    a = ["b"]\n\n[[t]]\n  x = 1.0',
  ],
]

const huge = '(printf "%999999s" "")'

const inRanges = '{{range services "@odd"}}{{range service "web"}}{{parseInt .ServiceMeta.v}}{{end}}{{end}}'

const errors: readonly (readonly [template: string, error: RegExp])[] = [
  ['{{servcie "web"}}', /^contents:1:3: unknown function "servcie"\. Did you mean "service"\?$/],
  ['{{secret "a"}}', /does not have the function secret .*consul-template/],
  ['{{sprig_upper "a"}}', /does not have the function sprig_upper/],
  ['{{service "a/b"}}', /service: the query is not valid/],
  ['{{service "web|healthy"}}', /unknown state/],
  ['{{service "web?token=a"}}', /unknown option/],
  ['{{range service "web"}}{{.Adress}}{{end}}', /Did you mean "Address"/],
  ['{{(node "gone").Node.Address}}', /of nil/],
  ['{{mustEnv "EMPTY"}}', /empty or unset/],
  ['{{file "/dev/zero"}}', /cannot read file "\/dev\/zero": not a regular file/],
  ['{{1 | divide 0}}', /division by zero/],
  ['{{add 1 "2"}}', /convert it with parseInt/],
  ['{{parseInt "9223372036854775808"}}', /not a valid int64/],
  [`{{explodeMap ${json('{"a":1,"a/b":2}')}}}`, /both a value and keys/],
  [
    '{{range service "web"}}{{scratch.Set "m" .ServiceMeta}}{{scratch.MapSet "m" "a" "b"}}{{end}}',
    /does not hold a map/,
  ],
  [
    '{{scratch.MapSet "m" "a" 1}}{{scratch.MapSet "m" "a" (scratch.Get "m")}}{{scratch.Get "m" | toJSON}}',
    /nested more than/,
  ],
  [`{{parseYAML "${'['.repeat(101)}${']'.repeat(101)}"}}`, /too many aliases or levels/],
  [`{{parseYAML "${'- '.repeat(30_000)}"}}`, /too many aliases or levels/],
  ['{{sockaddr "range 99999999}}{{end"}}', /a single pipeline/],
  ['{{parseYAML "&a {<<: *a}"}}', /not valid YAML/],
  ['{{parseYAML "a: [1,\\n2\\nb: \'c"}}', /not valid YAML/],
  [`{{parseYAML "${'a: [\\n1]\\n'.repeat(2000)}"}}`, /steps/],
  [inRanges, /parseInt: .*; in range element 2 of range element 1$/],
  [`{{key ${huge}}}`, /longer than 4096 bytes/],
  ['{{loop 1000000000}}', /steps/],
  [`{{replaceAll " " ${huge} (printf "%999s" "")}}`, /larger than 16 MiB/],
  ['{{indent 99999999999 "a"}}', /larger than 16 MiB/],
  [`{{parseJSON "${'['.repeat(5000)}${']'.repeat(5000)}"}}`, /nested more than/],
  [
    `{{parseYAML "${[...'abcdefghi'].map((name, i) => `${name}: &${name} [${`${i === 0 ? '1' : `*${'abcdefghi'.charAt(i - 1)}`},`.repeat(9)}]`).join('\\n')}"}}`,
    /not valid YAML/,
  ],
]

/** Each fails on the secret that it is given. */
const secretUses = [
  'parseInt',
  'parseFloat',
  'parseBool',
  'parseJSON',
  'parseYAML',
  'base64Decode',
  'service',
  'loop',
  'mustEnv',
  'sockaddr',
  'executeTemplate',
  'nodes',
].map(name => `{{key "secret" | ${name}}}`)
secretUses.push(
  '{{regexMatch (key "secret") ""}}',
  '{{range key "secret"}}{{end}}',
  '{{eq 1 (key "secret")}}',
  '{{file (key "secret")}}',
)
api.setKey('secret', '{hunter2: (')

const all = [...outputs.map(([template]) => template), ...errors.map(([template]) => template), ...secretUses]
rig.declare(Object.fromEntries(all.map((contents, i) => [i, { contents }])))

async function resultOf(template: string): Promise<string | undefined> {
  const name = String(all.indexOf(template))
  const { lastError } = await rig.status(name, ({ state }) => state !== 'loading')
  return lastError?.message.redacted ?? rig.read(name)
}

t.test('template functions give the same results as in consul-template', async t => {
  for (const [template, output] of outputs) t.equal(await resultOf(template), output, template)
})

t.test('invalid template function calls and exceeded limits are template errors', async t => {
  for (const [template, error] of errors) t.match(await resultOf(template), error, template.slice(0, 80))
})

t.test('a template error names its range loop elements, and lists the permission needed to see them', async t => {
  const { lastError } = await rig.status(String(all.indexOf(inRanges)), ({ state }) => state === 'failed')
  t.match(lastError?.message, {
    text: '; in range element 2 (ID "w2", Node "b") of range element 1 (Name "..")',
    reads: [{ resource: 'service' }],
  })
})

t.test('template errors never quote a value that was read from the KV store', async t => {
  for (const template of secretUses)
    t.match(await resultOf(template), /^(contents:1:|cannot read file with a computed name)/, template)
  t.notMatch(JSON.stringify(rig.log.lines), /hunter2/)
})

t.test('templates format times with Go layout strings', async t => {
  const time = new Date('2021-02-03T16:05:06.070Z')
  t.equal(formatTime(time, 'Mon, _2 Jan 06 3:04:05.000PM MST -07:00'), 'Wed,  3 Feb 21 4:05:06.070PM UTC +00:00')
  t.equal(
    formatTime(time, 'Monday January 2 2006 002 1/02 15.999Z07:00 Janet'),
    'Wednesday February 3 2021 034 2/03 16.07Z Janet',
  )
})
