import fs from 'node:fs'
import { defaultLoadersSync } from 'cosmiconfig'
import t from 'tap'
import { readRules, unknownKeywordWarnings } from '../../src/policy/index.js'
import { commands } from '../../src/cli/commands.js'
import { parseFlags } from '../../src/lib/process/flags.js'
import { validateText } from '../../src/config/index.js'
import { documents } from '../support/documents.js'
import { run } from '../support/run.js'
import { allFencedBlocks, type Block } from '../support/shell-document.js'

/** Returns the errors in a block. */
type BlockValidator = (block: Block, where: string) => readonly string[] | Promise<readonly string[]>

/** Whether an HCL block has policy rules instead of configuration. */
const isRules = (text: string): boolean => /^\w+ .*policy = /m.test(text)

/** Validates a configuration, assuming that its files and variables exist and that scripts are enabled. */
const configuration =
  (format: 'json' | 'hcl'): BlockValidator =>
  ({ text }, where) =>
    validateText(where, text, format, text.includes('-config-expand-env') ? { expandFrom: {} } : {})
      .diagnostics.filter(
        ({ code }) => !['scripts-disabled', 'missing-file', 'missing-variable', 'unreadable-reference'].includes(code),
      )
      .map(({ message }) => message)

const rules: BlockValidator = ({ text }) => {
  readRules(text)
  return unknownKeywordWarnings(text).map(word => JSON.stringify(word))
}

/** The words of a simple command, up to a redirection, a pipe or the next command. */
function wordsOf(line: string): readonly string[] {
  const words = line.match(/(?:[^\s"'\\|&;<>#()]|#(?<=\S#)|\\.|"[^"]*"|'[^']*')+|[|&;<>#()]/g) ?? []
  const end = words.findIndex(word => /^[|&;<>#()]$/.test(word))
  return (end === -1 ? words : words.slice(0, end)).map(word => word.replace(/["'\\]/g, ''))
}

/** Returns the CLI's error for the words after `muster`: an unknown command or flag. */
async function usageError(words: readonly string[]): Promise<string | undefined> {
  const [first = ''] = words
  // `help` accepts any arguments, and a command group without a subcommand prints help.
  if (first === 'help' || (words.length === 1 && commands.some(({ name }) => name.startsWith(`${first} `))))
    return undefined
  const entry =
    [3, 2, 1].flatMap(n => commands.find(({ name }) => name === words.slice(0, n).join(' ')) ?? [])[0]
    ?? commands.find(({ name, isGroupDefault }) => isGroupDefault === true && name.startsWith(`${first} `))
  if (entry === undefined) return `muster ${words.join(' ')}: no such command`
  const { command } = await entry.load()
  // `services -h` is `services list -h`.
  const args = words.slice(words[1]?.startsWith('-') === false ? entry.name.split(' ').length : 1)
  try {
    parseFlags([{ name: 'h', type: 'bool', help: '' }, ...command.flags], args, command.interspersed)
    return undefined
  } catch (error) {
    return `muster ${words.join(' ')}: ${String(error)}`
  }
}

const usageErrors = async (lines: readonly string[]): Promise<readonly string[]> =>
  (await Promise.all(lines.map(line => usageError(wordsOf(line))))).filter(text => text !== undefined)

const { scripts } = JSON.parse(fs.readFileSync('package.json', 'utf8')) as { scripts: Readonly<Record<string, string>> }

/** Checks the Bash syntax, the muster commands and the npm script names. */
const script: BlockValidator = async ({ text }) => {
  const { err } = await run('bash', ['-n', '-c', text])
  const commandLines = text.replace(/\\\n/g, ' ').match(/(?<=(?:^|[;&|(]|\bdo|\buntil|\bif) *muster ).*/gm) ?? []
  const missing = [...text.matchAll(/\bnpm (?:run )?([a-z:]+)/g)].flatMap(([, name = '']) =>
    name in scripts || ['ci', 'install'].includes(name) ? [] : [`npm has no script ${name}`],
  )
  return [...(err === '' ? [] : [err]), ...(await usageErrors(commandLines)), ...missing]
}

/** For blocks that need their own test: one of these tests must mention the page. */
const testedBy =
  (...tests: readonly string[]): BlockValidator =>
  (_, where) => {
    const [page = ''] = where.split(':')
    return tests.some(name => fs.readFileSync(name, 'utf8').includes(page))
      ? []
      : [`none of ${tests.join(', ')} tries it`]
  }

const forNameServers = fs.readdirSync('packaging/dns').map(name => fs.readFileSync(`packaging/dns/${name}`, 'utf8'))

/** Name server snippets must be from packaging/dns, which test/system/packaging/name-servers.long.test.ts runs. */
const lines: BlockValidator = ({ text }) =>
  forNameServers.some(file => file.includes(text)) ? [] : ['no file of packaging/dns has these lines']

/** Recorded responses. reference.test.ts compares these pages with the recordings, which other tests replay. */
const isRecording = (where: string): boolean => where.startsWith('docs/reference/http/')
const recorded: BlockValidator = (_, where) =>
  isRecording(where) ? [] : ['only the reference of the HTTP API is made of recordings']

const plainJson: BlockValidator = (block, where) => {
  JSON.parse(block.text)
  return configuration('json')(block, where)
}

/** A language must have a validator here before the docs can use it. */
const validators: Readonly<Record<string, BlockValidator>> = {
  'json5': configuration('json'),
  'hcl': (block, where) => (isRules(block.text) ? rules : configuration('hcl'))(block, where),
  'sh': script,
  // test/docs/documents.test.ts runs all of these, and compares what they print.
  'console': ({ text, ...block }, where) =>
    script({ ...block, text: text.match(/(?<=^\$ ).*/gm)?.join('\n') ?? '' }, where),
  'yaml': (block, where) => {
    defaultLoadersSync['.yaml'](where, block.text)
    return testedBy(
      'test/system/clusters/autoscaling.test.ts',
      'test/system/packaging/ci.test.ts',
      'test/system/e2e/compose.long.test.ts',
      'test/system/packaging/ansible-example.long.test.ts',
    )(block, where)
  },
  'conf': lines,
  'http': recorded,
  'json': (block, where) => (isRecording(where) ? [] : plainJson(block, where)),
  'text': recorded,
  'nginx': testedBy('test/ui/nginx.long.test.ts'),
  'powershell': testedBy('test/system/packaging/powershell.long.test.ts'),
  'ts': testedBy('test/client/readme.test.ts'),
  // Only diagrams may omit the language.
  '': ({ text }) => (/[─▶]/.test(text) ? [] : ['it needs a language']),
}

t.test('every code block in the docs passes the validator for its language', async t => {
  for (const { name, text } of documents)
    for (const block of allFencedBlocks(text)) {
      const where = `${name}:${block.line}`
      const validate = validators[block.language]
      if (validate === undefined) t.fail(`${where}: the language ${block.language} has no validator: add one here`)
      else t.strictSame(await validate(block, where), [], where)
    }
})

t.test('the manual names each BIND option that the comments of the shipped file require', async t => {
  const manual = fs.readFileSync('docs/finding-services.md', 'utf8')
  const options = fs.readFileSync('packaging/dns/named.conf', 'utf8').match(/(?<=^\/\/ {3}).*/gm) ?? []
  t.equal(options.length, 2)
  for (const option of options) t.ok(manual.includes(`\`${option}\``), option)
})

t.test('every muster command that the docs mention exists and accepts the flags shown', async t => {
  // That page has certificate names that also start with "muster".
  for (const { name, text } of documents.filter(({ name }) => name !== 'docs/reference/key-derivation.md')) {
    const named = text.match(/(?<=`muster )[a-z][^`]*/g) ?? []
    // The docs may mention a flag without its value.
    t.strictSame(await usageErrors(named.map(line => line.replace(/ -[a-z-]+$/, '$&=1'))), [], name)
  }
})

t.test("the validators of the docs' code blocks return errors for invalid examples", async t => {
  const errorsOf = async (language: string, text: string): Promise<readonly string[]> =>
    (await validators[language]?.({ language, text, line: 1 }, 'docs/getting-started.md:1')) ?? []
  t.match(await errorsOf('json5', '{ service: { nmae: "web" } }'), [/nmae/])
  t.match(await errorsOf('hcl', 'servcie "web" { policy = "write" }'), [/servcie/])
  t.match(await errorsOf('sh', 'if muster members'), [/syntax error/])
  t.match(await errorsOf('sh', 'cd x && muster kv git a | cat'), [/no such command/])
  t.match(await errorsOf('sh', 'muster members -wam # all'), [/-wam/])
  t.match(await errorsOf('console', '$ npm run nothing\nno'), [/no script nothing/])
  t.match(await errorsOf('yaml', 'a: 1'), [/tries it/])
})
