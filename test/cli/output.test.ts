import t from 'tap'
import { changeLines, changeSummary, type ChangeReport } from '../../src/cli/config/changes.js'
import { renderText } from '../../src/cli/output/style.js'
import { pairs } from '../../src/cli/input/pairs.js'
import { table } from '../../src/cli/output/table.js'

t.test('a CLI table aligns its columns and does not pad the last column', async t => {
  t.equal(
    table([
      ['Node', 'DC'],
      ['a-long-name', 'dc1'],
      ['b', ''],
    ]),
    'Node         DC\na-long-name  dc1\nb            \n',
  )
  t.equal(table([]), '')
})

t.test('muster plan shows each change with +, ~ or - and its file, and the settings that need a restart', async t => {
  const report: ChangeReport = {
    Outcome: 'planned',
    Changes: [
      { Op: 'add', Kind: 'service', ID: 'web3', Origin: 'conf/web3.json:4' },
      { Op: 'change', Kind: 'check', ID: 'c', Origin: 'conf/c.json:1' },
      { Op: 'remove', Kind: 'service', ID: 'old', Origin: 'conf/old.json:2' },
    ],
    Settings: ['dns_config.node_ttl'],
    NeedsRestart: [{ Key: 'ports.dns', Running: 8600, Written: 8601, Origin: 'conf/agent.json:3:12' }],
    Diagnostics: [],
  }
  t.equal(
    changeLines(report, false),
    `+ service web3  conf/web3.json:4
~ check c       conf/c.json:1
- service old   conf/old.json:2
~ setting dns_config.node_ttl
conf/agent.json:3:12 ports.dns needs a restart: running 8600, file 8601
`,
  )
  t.match(renderText(changeLines(report, true)), '\u001b[32m+ service web3  conf/web3.json:4\u001b[0m')
  t.equal(changeSummary(report), '1 added, 1 changed, 1 removed')
})

t.test('key=value flags are split at the first "=", and rejected if they contain no "="', async t => {
  const flags = {
    values: new Map([
      ['meta', ['a=1', 'b=x=y', 'c=']],
      ['bad', ['nope']],
    ]),
    positional: [],
  }
  t.strictSame(pairs(flags, 'meta'), { a: '1', b: 'x=y', c: '' })
  t.strictSame(pairs(flags, 'none'), {})
  t.throws(() => pairs(flags, 'bad'), { code: 'USAGE' })
})

t.test('reload prints "needs a restart" with "none" for an empty value, and file:line only if known', async t => {
  const NeedsRestart = [
    { Key: 'log_file', Running: 'x.log', Written: '', Origin: '' },
    { Key: 'retry_join', Running: [], Written: ['a'], Origin: 'a.json:1:2' },
    { Key: 'tagged_addresses', Running: undefined, Written: {}, Origin: '' },
  ]
  t.strictSame(
    changeLines({ Outcome: 'applied', Changes: [], Settings: [], NeedsRestart, Diagnostics: [] }, false).split('\n'),
    [
      'log_file needs a restart: running x.log, new none',
      'a.json:1:2 retry_join needs a restart: running none, file ["a"]',
      'tagged_addresses needs a restart: running none, new none',
      '',
    ],
  )
})
