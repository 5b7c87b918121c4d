import t from 'tap'
import { commands, tasks } from '../../../src/cli/commands.js'
import { commandLine } from '../../support/command-line.js'
import { muster } from '../../support/muster.js'

t.test("every CLI command has help with usage and examples, and usage errors exit with Consul's codes", async t => {
  const overview = await muster(['help'])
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

t.test('muster --help lists each command once under its heading, and contrasts similarly named commands', async t => {
  const sections = (await commandLine(['--help'])).out.split('\n\n')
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
})
