import t from 'tap'
import { commands, tasks } from '../../../src/cli/commands.js'
import { commandLine } from '../../support/command-line.js'
import { muster } from '../../support/muster.js'

t.test("every CLI command has help with usage and examples, and usage errors exit with Consul's codes", async t => {
  const overview = await muster(['help', '-all'])
  t.equal(overview.code, 0)
  for (const { name, load } of commands) {
    t.match(overview.out, name)
    const help = await commandLine([...name.split(' '), '-h'])
    t.equal(help.code, 0, name)
    t.match(help.out, `Usage: muster ${name}`)
    t.match(help.out, 'Examples:')
    t.equal(help.out.includes('Exit codes:'), (await load()).command.exits !== undefined, name)
  }
  t.equal((await muster([])).code, 127)
  const unknown = await muster(['relaod'])
  t.equal(unknown.code, 127)
  t.match(unknown.err, 'Did you mean "muster reload"?')
  t.equal((await commandLine(['catalog'])).code, 1)
  t.equal((await commandLine(['catalog', 'nope'])).code, 1)
  t.equal((await muster(['--version'])).code, 0)
  const wrong = await muster(['members', '-no-such-flag'])
  t.equal(wrong.code, 1)
  t.match(wrong.err, 'flag provided but not defined: -no-such-flag')
})

t.test(
  'muster help -all lists each command once under its heading, and contrasts similarly named commands',
  async t => {
    const sections = (await commandLine(['help', '-all'])).out.split('\n\n')
    const namesUnder = (title: string) =>
      [...(sections.find(text => text.startsWith(`${title}:\n`)) ?? '').matchAll(/^ {2}(\S.*?) {2}/gm)].map(
        ([, name]) => name,
      )
    t.strictSame(
      tasks.flatMap(({ title }) => namesUnder(title)),
      commands.map(({ name }) => name),
    )
    t.equal(new Set(commands.map(({ name }) => name)).size, commands.length)
    t.strictSame(namesUnder('Similar names'), ['validate', 'check', 'checks', 'check-config'])
  },
)

t.test('muster -h shows the commands of daily use and one line for each group', async t => {
  const { code, out } = await commandLine(['-h'], { width: 80 })
  t.equal(code, 0)
  t.ok(out.split('\n').length <= 40, 'it is short')
  const listed = [...out.matchAll(/^ {2}(\S+) {2,}\S/gm)].map(([, name]) => name)
  const groups = commands.flatMap(({ name }) => /^(\S+) /.exec(name)?.[1] ?? [])
  const daily = 'agent ready init join validate plan reload status lookup checks maint members explain doctor changes'
  t.strictSame(listed.toSorted(), [...daily.split(' '), 'monitor', 'version', ...new Set(groups)].sort())
  t.match(out, 'muster help -all')
  t.equal((await commandLine([], { width: 80 })).err, out)
  const all = (await commandLine(['help', '-all'])).out
  t.equal((await commandLine(['--help', '--all'])).out, all)
  t.equal((await commandLine(['help'])).out, all, 'a script that reads "muster help" finds every command')
  t.equal((await commandLine(['help'], { width: 80 })).out, out)
})

t.test('all help fits the terminal without losing a word, and is not wrapped for a pipe', async t => {
  const words = (text: string) => text.split(/(?: \\\n|\s)+/)
  for (const args of [['-h'], ['help', '-all'], ['acl', '-h'], ...commands.map(({ name }) => ['help', name])]) {
    const piped = (await commandLine(args)).out
    for (const width of [72, 80, 120]) {
      const { out } = await commandLine(args, { width })
      const what = `${args.join(' ')} at ${width} columns`
      t.strictSame(
        out.split('\n').filter(line => line.length > width),
        [],
        what,
      )
      t.strictSame(words(out), words(piped), what)
    }
  }
  t.match((await commandLine(['maint', '-h'])).out, /^Puts the node .{150,}$/m)
})

t.test('help continues a long example with a backslash, and never inside quotes', async t => {
  const { out } = await commandLine(['acl', 'policy', 'create', '-h'], { width: 60 })
  t.match(out, `  muster acl policy create -name kv-read -rules \\\n    'key_prefix "" { policy = "read" }'\n`)
})
