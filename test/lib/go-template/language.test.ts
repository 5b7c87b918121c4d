import t from 'tap'
import { finish } from '../../../src/lib/go-template/index.js'
import { compile, dot, render } from './render.js'

const outputs: readonly (readonly [template: string, output: string])[] = [
  ['a \n{{- 1 -}}\t b {{-1}} {{/* c */}}d {{- /* e */ -}} f', 'a1b -1 df'],
  [
    '{{0x1F}} {{0o17}} {{017}} {{0b11}} {{1_000}} {{+2}} {{.5}} {{1e2}} {{0x1p-2}} {{2.}}',
    '31 15 15 3 1000 2 0.5 100 0.25 2',
  ],
  [String.raw`{{"\x41\101\u00e9\"}}"}} {{'\n'}} {{'é'}} {{'\xff'}}`, 'AAé"}} 10 233 255'],
  ['{{`a\r\n\\n`}}', 'a\n\\n'],
  ['{{1 | print 2 | printf "<%s>"}} {{print (print 1 2) (len "é")}} {{1 | }}', '<2 1> 1 22 1'],
  ['{{$a := 1}}{{if true}}{{$a := print $a 2}}{{$a}};{{end}}{{if true}}{{$a = 3}}{{end}}{{$a}}', '1 2;3'],
  ['{{if $a := 0}}x{{else if $b := ""}}y{{else}}{{$a}}{{$b}}z{{end}}', '0z'],
  ['{{with 0}}a{{else with "b"}}{{.}}{{else}}c{{end}}', 'b'],
  [
    '{{range $i := 5}}{{if eq $i 1}}{{continue}}{{end}}{{range 9}}{{break}}{{end}}{{if eq . 3}}{{break}}{{end}}{{.}}{{end}}',
    '02',
  ],
  ['{{$i := 9}}{{range $i = 3}}{{end}}{{$i}}{{range 0}}a{{else}}b{{end}}', '2b'],
  ['{{define "a"}}[{{.}}{{$}}]{{end}}{{template "a" 1}}{{template "a"}}', '[11][<no value><no value>]'],
  ['{{block "b" 2}}{{.}}{{end}}{{template "b" 3}}{{define "b"}} {{end}}', '23'],
  ['{{define "r"}}{{if .}}{{template "r" slice . 1}}{{slice . 0 1}}{{end}}{{end}}{{template "r" "abc"}}', 'cba'],
  ['{{and 1 0 (index "" 5)}} {{or 0 "x" (index "" 5)}} {{2 | and 1}} {{2 | or 0}} {{not 0.0}}', '0 x 2 2 true'],
  [
    '{{eq 1 2 1}} {{ne "a" "b"}} {{lt "Z" "a"}} {{le 2.5 2.5}} {{gt -1 (index "a" 0)}} {{eq nil 1}}',
    'true true true true false false',
  ],
  ['{{lt "\\uffff" "😀"}} {{len "😀"}} {{slice "é" 0 1 | printf "%q"}}', 'true 4 "\\xc3"'],
  [
    `{{html "<'&\\">"}} {{js "<a='b'>\\n"}} {{urlquery "a b/é~" 1}}`,
    String.raw`&lt;&#39;&amp;&#34;&gt; \u003Ca\u003D\'b\'\u003E\u000A a+b%2F%C3%A9~1`,
  ],
  [
    '{{printf "%+d|% d|%-4d|%04d|%.3d|%6.3d|%#x|%X|%#o|%b|%c|%q|%U" 1 2 3 -4 5 6 255 255 8 5 233 97 233}}',
    "+1| 2|3   |-004|005|   006|0xff|FF|010|101|é|'a'|U+00E9",
  ],
  [
    '{{printf "%.0f %.0f %.1f %.2f %f %8.2f|%-8.2f|%08.2f %.1f" 0.5 1.5 0.25 1.005 1e21 3.14159 2.0 -2.5 9.96}}',
    '0 2 0.2 1.00 1000000000000000000000.000000     3.14|2.00    |-0002.50 10.0',
  ],
  [
    '{{printf "%e %.1E %g %.3g %.3g %v %v %v %v %.2f" 1234.5 0.00015 1e6 1234.5 1.0 123456.0 1e-5 1e21 0.0 0.001}}',
    '1.234500e+03 1.5E-04 1e+06 1.23e+03 1 123456 1e-05 1e+21 0 0.00',
  ],
  [
    '{{printf "%4s|%-4s|%.1s|%04s|%x|% X|%+q|%#q|%t|%6v" "é" "a" "éa" "a" "hi" "hi" "é\\n" "a" true false}}',
    '   é|a   |é|000a|6869|68 69|"\\u00e9\\n"|`a`|true| false',
  ],
  [
    '{{printf "%[2]v %[1]v %v" 1 2}} {{printf "%*d|%-*d|%.*f" 3 1 3 2 1 0.55}} {{printf "%T %T %T" 1 1.0 nil}}',
    '2 1 2   1|2  |0.6 int float64 <nil>',
  ],
  [
    '{{printf "%d %s %z %d %[9]d %" "a" 1.5 1 nil}} {{printf "" 1 nil}} {{printf "%*d" "a" 1}}',
    '%!d(string=a) %!s(float64=1.5) %!z(int=1) %!d(<nil>) %!d(BADINDEX) %!(NOVERB) %!(EXTRA int=1, <nil>) %!(BADWIDTH)1',
  ],
  [
    '{{.Name}} {{$.Size.Width}} {{(.Size).Index}} {{.Greet "you"}} {{.Name | $.Greet}}',
    'web 3 255 hello you hello web',
  ],
  [
    '{{.Tags}} {{.Meta}} {{.Size}} {{.Nobody}} {{printf "%+v %#v %q" .Size .Size .Tags}}',
    '[b a] map[a:2 z:1] {3 255} <nil> {Width:3 Index:255} main.Size{Width:3, Index:0xff} ["b" "a"]',
  ],
  ['{{range $k, $v := .Meta}}{{$k}}{{$v}}{{end}} {{range $i, $v := .Tags}}{{$i}}{{$v}}{{end}}', 'a2z1 0b1a'],
  [
    '[{{.Meta.q}}] {{.Any.q}} {{.Any.none}} {{$x := .Any.q}}{{$x.deeper}} {{index .Tags 1}} {{slice .Tags 1}}',
    '[] <no value> <no value> <no value> a [a]',
  ],
  ['{{if .Nobody}}a{{else if .Size}}b{{end}} {{eq .Size .Size}} {{eq . .}}', 'b true true'],
  ['{{define "a"}}x{{end}}1{{include "a" | len}}2', '112'],
]

t.test("the template engine renders the same output as Go's text/template", async t => {
  for (const [template, output] of outputs) t.equal(render(template), output, template)
})

const errors: readonly (readonly [template: string, error: RegExp])[] = [
  ['é\n é{{ pritnf 1 }}', /t:2:6: unknown function "pritnf"\. Did you mean "printf"\?/],
  ['{{$name := 1}}{{$nmae}}', /t:1:17: undefined variable "\$nmae"\. Did you mean "\$name"\?/],
  ['{{if 1}}{{$a := 1}}{{end}}{{$a}}', /undefined variable/],
  ['{{$a := 1}}{{define "x"}}{{$a}}{{end}}', /undefined variable/],
  ['\n{{range .Tags}}', /t:2:3: this range is not closed/],
  ['{{end}}', /unexpected end/],
  ['{{if 1}}{{else}}{{else}}{{end}}', /unexpected else/],
  ['{{ 1', /t:1:1: the action is not closed/],
  ['{{ "a }}', /t:1:4: the string is not closed/],
  ['{{/* a */ }}', /the comment is not closed/],
  ['{{ (1 }}', /the parenthesis is not closed/],
  ['{{ 1) }}', /unexpected "\)"/],
  ['{{ }}', /expected a value/],
  ['{{ "\\d" }}', /invalid escape sequence \\d/],
  ["{{ 'ab' }}", /one character/],
  ['{{ 08 }}', /"08" is not a valid number/],
  ['{{ 9223372036854775808 }}', /does not fit/],
  ['{{ .Meta.a-b }}', /write index MAP/],
  ['{{ print "a""b" }}', /separate arguments with spaces/],
  ['{{ 1 | 2 }}', /only a function can follow/],
  ['{{ break }}', /must be inside a range/],
  ['{{ $a, $b := 1 }}', /only range/],
  ['{{if 1}}{{define "a"}}{{end}}{{end}}', /top level/],
  ['{{define "a"}}1{{end}}{{define "a"}}2{{end}}', /defined twice/],
  ['{{define "abc"}}1{{end}}{{template "abd"}}', /"abd" is not defined\. Did you mean "abc"\?/],
  ['{{ .Nmae }}', /t:1:4: \*main.Data has no field "Nmae"\. Did you mean "Name"\?/],
  ['{{ .constructor }}', /has no field/],
  ['{{ constructor }}', /unknown function/],
  ['{{ .Nobody.Name }}', /of nil/],
  ['{{ .Any.q.r }}', /of nil/],
  ['{{ .Name 1 }}', /string is not a function/],
  ['{{ nil }}', /nil is not a command/],
  ['{{ print (index .Tags 2) }}', /t:1:11: index: the index is out of range/],
  ['{{ eq 1 1.0 }}', /eq: cannot compare int with float64/],
  ['{{ lt true false }}', /cannot compare/],
  ['{{ len 1 }}', /len: expected a list, a map or a string, found int/],
  ['{{ not }}', /not: expected 1 argument, found 0/],
  ['{{ range "ab" }}{{end}}', /cannot iterate over string/],
  [`{{${'('.repeat(5000)}}}`, /nested more than 100 levels/],
  ['{{if 1}}'.repeat(5000), /nested more than 100 levels/],
  ['x'.repeat(2 ** 20 + 1), /larger than/],
  ['{{define "a"}}{{template "a"}}{{end}}{{template "a"}}', /endless recursion/],
  [
    `{{define "a"}}{{${'(print '.repeat(90)}(include "a")${')'.repeat(90)}}}{{end}}{{include "a"}}`,
    /endless recursion/,
  ],
  ['{{define "a"}}{{include "a"}}{{end}}{{include "a"}}', /endless recursion/],
  ['{{$a := printf "%999999s" ""}}{{range 999}}{{$b := len $a}}{{end}}', /more than 20000000 steps/],
  ['{{define "a"}}{{range 99999999}}{{end}}{{end}}{{include "a"}}', /one action takes more than/],
  ['{{$a := "x"}}{{range 99}}{{$a = print $a $a}}{{end}}', /steps|MiB/],
  ['{{$a := printf "%999999s" ""}}{{range 99}}{{$a}}{{end}}', /larger than 16 MiB/],
]

t.test('an invalid Go template fails with the reason, its position and a hint for misspelled names', async t => {
  for (const [template, error] of errors) t.match(render(template), error, template.slice(0, 80))
})

t.test('a Go template can use custom delimiters', async t => {
  t.equal(render('{{a}} «- .Name -» «/* b */»', { leftDelimiter: '«', rightDelimiter: '»' }), '{{a}}web')
  t.equal(render('((print (1) ))', { leftDelimiter: '((', rightDelimiter: '))' }), '1')
})

t.test('a Go template fails on a missing map key if rejectsMissingKeys is set', async t => {
  const template = compile({ name: 't', bytes: '{{.Meta.a}}{{.Meta.q}}' })
  t.throws(() => finish(template.execute({ context: undefined, dot, rejectsMissingKeys: true })), /no key "q"/)
})

t.test('a long-running Go template periodically yields control to its caller', async t => {
  const steps = compile({ name: 't', bytes: '{{range 100000}}{{end}}' }).execute({ context: undefined })
  t.ok([...steps].length >= 5)
})
