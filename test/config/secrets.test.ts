import t from 'tap'
import { report, reporters, type ReportFormat } from '../../src/config/report/index.js'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'
import { validateText } from '../../src/config/validate.js'
import { propertyRuns } from '../support/property-runs.js'
import { newRandom } from '../support/seeded.js'

const secrets = {
  uuid: '5c9f0a7e-1b2d-4c3e-8f4a-6d5b7c8e9f01',
  // Too short on purpose: certificates are derived from a valid key, which takes most of the time.
  key: 'pUqJrVyVRj5jsiYEkM/tFQYfWyI=',
  agent: 'Zq8vXw3kLm9pRt2y',
  dns: '7hGf4dSa1zXc6vBn',
  password: 'Wj4!u8 Qe5$i0Ty7%',
  header: 'Kd93jfLs02mzPq71',
  custom: 'Ub5nHc27oYx4Ee9r',
}
const { uuid, key, agent, dns, password, header, custom } = secrets
const config = {
  encrypt: key,
  acl: { tokens: { dns, agent } },
  store: { etcd: { password } },
  service: {
    name: 'web',
    token: uuid,
    check: {
      http: 'http://localhost/',
      header: { 'X-Auth-Key': [custom], 'Authorization': [`Bearer ${header}`] },
      interval: '10s',
    },
  },
}
const files = [
  ['JSON on one line', 'json', JSON.stringify(config)],
  ['JSON', 'json', JSON.stringify(config, null, 1)],
  [
    'JSON5',
    'json',
    JSON.stringify(config, null, 1)
      .replace(/"(\w+)":/g, '$1:')
      .replaceAll('"', "'"),
  ],
  [
    'HCL',
    'hcl',
    `encrypt = "${key}"
acl { tokens { dns = "${dns}" agent = "${agent}" } }
store { etcd {
  password = <<EOF
${password}
EOF
} }
service {
  name = "web"
  token = "${uuid}"
  check { http = "http://localhost/" header { X-Auth-Key = ["${custom}"] Authorization = ["Bearer ${header}"] } interval = "10s" }
}
`,
  ],
] as const

/** Every part of a secret that is long enough to count as a leak. */
const parts = Object.values(secrets).flatMap(secret =>
  Array.from({ length: secret.length - 7 }, (_, at) => secret.slice(at, at + 8)),
)
const typos = Array.from('"\'{}[]:=,#/\\ \nx1<')

/** The share of the typos that is tried at each position. Long runs try all of them. */
const share = (propertyRuns(100) / 100) ** 3

/** The text damaged at one position: truncated, one character removed, and typos inserted or substituted. */
function corruptions(text: string, at: number, random: () => number): readonly string[] {
  const before = text.slice(0, at)
  const rest = text.slice(at)
  const typed = typos.flatMap(typo => [before + typo + rest, before + typo + rest.slice(1)])
  return [before + rest.slice(1), ...[before, ...typed].filter(() => random() < share)]
}

/** Diagnostics as the log and the API have them, every report format, and the file as the API shows it. */
function outputs(text: string, format: 'json' | 'hcl'): string {
  const { diagnostics, files } = validateText('a', text, format)
  const reports = Object.keys(reporters).map(name =>
    report(name as ReportFormat, { diagnostics, files, sourceOf: () => text }),
  )
  return [JSON.stringify(diagnostics), ...reports, withoutSecretValues(text)].join('\n')
}

for (const [name, format, text] of files)
  void t.test(`no typo in a config file (${name}) makes an error reveal a secret`, async t => {
    const random = newRandom()
    const unquoted = Object.values(secrets).map(secret => text.replace(`"${secret}"`, () => secret))
    const damaged = Array.from(text, (_, at) => corruptions(text, at, random)).flat()
    const leaks = [text, ...unquoted, ...damaged].flatMap(source => {
      const shown = outputs(source, format)
      const part = parts.find(one => shown.includes(one))
      return part === undefined ? [] : shown.split('\n').find(line => line.includes(part))
    })
    t.strictSame(leaks.slice(0, 10), [])
  })

void t.test('a config diagnostic still quotes values that are not secret', async t => {
  const hints = (text: string): unknown => validateText('a', text, 'json').diagnostics.map(({ hint }) => hint)
  t.strictSame(hints(`{"service": {"token": "${uuid}", "name": frontend}}`), ['text needs quotes: "frontend"'])
  t.strictSame(hints('{"service": {"name": "a", "token": abc}}'), [
    'text needs quotes: "***", with the hidden part filled in',
  ])
})
