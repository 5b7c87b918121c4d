import t from 'tap'
import { diagnosticLine, report, reporters, summary } from '../../src/config/index.js'
import type { Diagnostic, ReportInput } from '../../src/config/index.js'

const at = (file: string, line: number, column: number): { file: string; line: number; column: number } => ({
  file,
  line,
  column,
})
const diagnostics: readonly Diagnostic[] = [
  {
    severity: 'error',
    code: 'unknown-key',
    at: at('conf/web3.json', 2, 7),
    key: 'service.check.htpp',
    message: '"htpp" is not a key of a check',
    hint: 'Did you mean "http"?',
  },
  {
    severity: 'warning',
    code: 'no-effect',
    at: at('conf/web3.json', 1, 1),
    message: 'two\nlines, 100% <odd> & "quoted"',
  },
  {
    severity: 'error',
    code: 'duplicate-id',
    at: at('conf/a b,c.json', 3, 1),
    other: at('conf/web3.json', 2, 1),
    message: 'twice \u0007',
  },
  { severity: 'error', code: 'bad-flag', message: '-node-meta takes KEY:VALUE' },
]
const texts: Readonly<Record<string, string>> = {
  'conf/web3.json': '{\n\t"a":"htpp"\n}',
  'conf/a b,c.json': `{\r\n\r\n${'x'.repeat(300)}`,
}
const input: ReportInput = {
  diagnostics,
  files: ['conf/web3.json', 'conf/a b,c.json', 'conf/fine.json'],
  sourceOf: file => texts[file],
}
const nothing: ReportInput = { diagnostics: [], files: ['conf/fine.json'] }

t.test('config errors and warnings are formatted as one line each, and the summary counts them', t => {
  t.strictSame(diagnostics.map(diagnosticLine), [
    'conf/web3.json:2:7 error unknown-key: "htpp" is not a key of a check. Did you mean "http"?',
    'conf/web3.json:1:1 warning no-effect: two lines, 100% <odd> & "quoted"',
    'conf/a b,c.json:3:1 error duplicate-id: twice \\u0007',
    'error bad-flag: -node-meta takes KEY:VALUE',
  ])
  t.equal(summary(diagnostics, 12), '3 errors, 1 warning in 12 files')
  t.equal(summary([], 1), '0 errors, 0 warnings in 1 file')
  t.end()
})

t.test('the text validation report shows the source line with a caret under the column', t => {
  const lines = report('text', input).split('\n')
  t.strictSame(lines[0], diagnostics.map(diagnosticLine)[0])
  t.equal(lines[1], '  2 |         "a":"htpp"')
  t.equal(lines[2]?.indexOf('^'), lines[1]?.indexOf('htpp'), 'also behind a tab')
  t.equal(lines.at(-2), '3 errors, 1 warning in 3 files')
  t.ok(
    lines.every(line => line.length < 120),
    'long lines are cut',
  )
  t.equal(report('text', { diagnostics, files: [] }).split('\n').length, 6, 'no excerpts without sources')
  t.equal(report('text', nothing), '0 errors, 0 warnings in 1 file\n')
  t.end()
})

t.test('the text validation report escapes control characters in file names and contents', t => {
  const file = 'conf/a\u001b[31m\nb.json'
  const text = report('text', {
    diagnostics: [{ severity: 'error', code: 'syntax', at: at(file, 1, 3), message: 'found "\u0000\u009b"' }],
    files: [file],
    sourceOf: () => '{\u001b]0;x\u0007',
  })
  t.match(text, 'conf/a\\u001b[31m\\nb.json:1:3 error syntax: found "\\u0000\\u009b"\n')
  t.notMatch(text.replaceAll('\n', ''), /\p{Cc}/u)
  t.equal(text.split('\n').length, 5)
  t.end()
})

t.test('the text validation report masks secrets in the source line without shifting the caret', t => {
  const id = '5ec2e700-0000-4000-8000-000000000001'
  const pad = ' '.repeat(95)
  const cases: readonly (readonly [line: string, shown: string])[] = [
    ['{"token": "abc", "prot": 1}', '{"token": "***", "prot": 1}'],
    ["{http_password: 'a b', prot: 1}", "{http_password: '***', prot: 1}"],
    ['encrypt = "c2VjcmV0" prot = 1', 'encrypt = "********" prot = 1'],
    [`{"tokn": "${id}", "prot": 1}`, `{"tokn": "${'*'.repeat(36)}", "prot": 1}`],
  ]
  const shownOf = (line: string): readonly string[] =>
    report('text', {
      diagnostics: [{ severity: 'error', code: 'x', at: at('a', 1, line.indexOf('prot') + 1), message: 'm' }],
      files: ['a'],
      sourceOf: () => line,
    }).split('\n')
  for (const [line, shown] of cases) {
    const [, source, mark] = shownOf(line)
    t.equal(source, `  1 | ${shown}`)
    t.equal(mark?.indexOf('^'), source?.indexOf('prot'))
  }
  t.notMatch(shownOf(`{"tokn": "${id}"${pad}, "prot": 1}`).join('\n'), /[0-9a-f]{4}/, 'a cut-off secret is masked too')
  t.end()
})

t.test('the json validation report lists all errors and warnings, with their counts', t => {
  t.strictSame(JSON.parse(report('json', input)), {
    Valid: false,
    Errors: 3,
    Warnings: 1,
    Files: 3,
    Summary: '3 errors, 1 warning in 3 files',
    Diagnostics: diagnostics.map(({ severity, code, at, key, message, hint, other }) => ({
      Severity: severity,
      Code: code,
      ...(at !== undefined && { File: at.file, Line: at.line, Column: at.column }),
      ...(key !== undefined && { Key: key }),
      Message: message,
      ...(hint !== undefined && { Hint: hint }),
      ...(other !== undefined && { Other: 'conf/web3.json:2:1' }),
    })),
  })
  t.match(JSON.parse(report('json', nothing)), { Valid: true, Errors: 0 })
  t.end()
})

t.test('the github validation report consists of escaped GitHub Actions workflow commands', t => {
  const unescape = (text: string): string =>
    text.replace(/%3A/g, ':').replace(/%2C/g, ',').replace(/%0D/g, '\r').replace(/%0A/g, '\n').replace(/%25/g, '%')
  const commands = report('github', input)
    .trimEnd()
    .split('\n')
    .map(line => {
      const [, command, properties = '', message = ''] = /^::(\w+) (.*?)::(.*)$/.exec(line) ?? []
      const values = Object.fromEntries(
        properties.split(',').map(pair => pair.split('=').map(unescape) as [string, string]),
      )
      return { command, ...values, message: unescape(message) }
    })
  t.strictSame(commands, [
    {
      command: 'error',
      file: 'conf/web3.json',
      line: '2',
      col: '7',
      title: 'unknown-key',
      message: '"htpp" is not a key of a check. Did you mean "http"?',
    },
    {
      command: 'warning',
      file: 'conf/web3.json',
      line: '1',
      col: '1',
      title: 'no-effect',
      message: 'two lines, 100% <odd> & "quoted"',
    },
    { command: 'error', file: 'conf/a b,c.json', line: '3', col: '1', title: 'duplicate-id', message: 'twice \\u0007' },
    { command: 'error', title: 'bad-flag', message: '-node-meta takes KEY:VALUE' },
  ])
  t.equal(report('github', nothing), '')
  t.end()
})

t.test('the sarif validation report has a rule, a level and the location for each diagnostic', t => {
  interface Region {
    physicalLocation: { artifactLocation: { uri: string }; region: { startLine: number; startColumn: number } }
  }
  interface Result {
    ruleId: string
    ruleIndex: number
    level: string
    message: { text: string }
    locations?: Region[]
    relatedLocations?: Region[]
  }
  const log = JSON.parse(report('sarif', input)) as {
    version: string
    runs: { tool: { driver: { rules: { id: string }[] } }; results: Result[]; artifacts: unknown[] }[]
  }
  const [run] = log.runs
  t.equal(log.version, '2.1.0')
  t.equal(log.runs.length, 1)
  for (const result of run?.results ?? []) t.equal(run?.tool.driver.rules[result.ruleIndex]?.id, result.ruleId)
  t.strictSame(
    run?.results.map(({ level }) => level),
    ['error', 'warning', 'error', 'error'],
  )
  t.strictSame(
    run?.results.map(({ locations }) => locations?.[0]?.physicalLocation),
    [
      { artifactLocation: { uri: 'conf/web3.json' }, region: { startLine: 2, startColumn: 7 } },
      { artifactLocation: { uri: 'conf/web3.json' }, region: { startLine: 1, startColumn: 1 } },
      { artifactLocation: { uri: 'conf/a%20b%2Cc.json' }, region: { startLine: 3, startColumn: 1 } },
      undefined,
    ],
  )
  t.equal(run?.results[2]?.relatedLocations?.[0]?.physicalLocation.region.startLine, 2)
  t.equal(run?.artifacts.length, 3)
  const absolute = JSON.parse(
    report('sarif', {
      diagnostics: [{ severity: 'error', code: 'x', message: 'y', at: at('/etc/a.json', 1, 1) }],
      files: [],
    }),
  ) as typeof log
  t.equal(absolute.runs[0]?.results[0]?.locations?.[0]?.physicalLocation.artifactLocation.uri, 'file:///etc/a.json')
  t.end()
})

t.test('the junit validation report is well-formed XML with one failure per error', t => {
  const xml = report('junit', input)
  const stack: string[] = []
  for (const [, close, name = '', rest = ''] of xml.matchAll(/<(\/?)([a-z-]+)((?:"[^"]*"|[^">])*)>/g)) {
    if (close === '/') t.equal(stack.pop(), name, `</${name}> closes what was opened`)
    else if (!rest.endsWith('/')) stack.push(name)
  }
  t.strictSame(stack, [])
  t.match(xml, '<testsuites tests="4" failures="3">')
  t.equal(xml.match(/<testcase /g)?.length, 4)
  t.equal(xml.match(/<failure /g)?.length, 3)
  t.equal(xml.match(/<system-out>/g)?.length, 1)
  t.match(xml, '&lt;odd&gt; &amp; &quot;quoted&quot;')
  t.notMatch(xml, '\u0007')
  t.match(report('junit', nothing), '<testcase classname="muster" name="conf/fine.json"/>')
  t.end()
})

t.test('every format of the validation report ends with a newline', t => {
  for (const name of Object.keys(reporters) as (keyof typeof reporters)[]) t.match(report(name, input), /\n$/, name)
  t.end()
})
