import fs from 'node:fs'
import path from 'node:path'
import t, { type Test } from 'tap'
import { commandLine } from '../support/command-line.js'
import { run } from '../support/run.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

/** Completes a line in a shell that has loaded the script. Resolves with the candidates, without descriptions. */
type Complete = (line: string) => Promise<readonly string[]>

/** Simulates the Tab key in each shell as closely as possible. */
const shells: Readonly<Record<string, (script: string, folder: string) => Complete>> = {
  bash: (script, folder) => async line => {
    const { out } = await run(
      'bash',
      [
        '-c',
        `source ${script}; compopt() { :; }; COMP_LINE="$1" COMP_POINT=\${#1}; _muster; printf '%s\\n' "\${COMPREPLY[@]}"`,
        '',
        line,
      ],
      { cwd: folder },
    )
    return out.split('\n')
  },
  fish: (script, folder) => async line => {
    const { out } = await run('fish', ['--no-config', '-c', `source ${script}; complete -C $argv[1]`, line], {
      cwd: folder,
    })
    return out.split('\n').map(text => text.split('\t')[0] ?? '')
  },
  // zsh completion needs a terminal, so the functions that show candidates are stubbed.
  zsh: (script, folder) => async line => {
    const shown = `
      compdef() { :; }; compset() { :; }; _files() { print -rl -- *; }; compadd() { print -rl -- "$@"; }
      _describe() { [[ $1 == -o ]] && shift; print -rl -- "\${(@)\${(@P)2}%%:*}"; }
      source ${script}; words=("\${(@s: :)1}"); CURRENT=$#words; _muster`
    const { out } = await run('zsh', ['-f', '-c', shown, '', line], { cwd: folder })
    return out.split('\n')
  },
}

async function scriptFor(t: Test, shell: string): Promise<string> {
  const { code, out } = await commandLine(['completion', shell])
  t.equal(code, 0)
  const file = path.join(temporaryDirectory(t), `muster.${shell}`)
  fs.writeFileSync(file, out)
  return file
}

for (const [shell, completerFor] of Object.entries(shells))
  t.test(`the ${shell} completion script completes muster commands, flags and flag values`, async t => {
    const folder = temporaryDirectory(t)
    fs.writeFileSync(path.join(folder, 'backup.snap'), '')
    const complete = completerFor(await scriptFor(t, shell), folder)
    const offers = async (line: string, expected: readonly string[], not: readonly string[] = []): Promise<void> => {
      const found = (await complete(line)).map(word => word.replace(/^-[a-z-]+=(?=.)/, ''))
      for (const word of expected) t.ok(found.includes(word), `${line}: ${word}`)
      for (const word of not) t.notOk(found.includes(word), `${line}: not ${word}`)
    }
    await offers('muster ', ['agent', 'kv', 'version'], ['get'])
    await offers('muster kv ', ['get', 'put'], ['agent'])
    await offers('muster operator raft ', ['list-peers'])
    await offers('muster kv get -', ['-recurse', '-separator='], ['get'])
    await offers('muster services -', ['-http-addr='])
    await offers('muster ready -level=', ['started', 'serving'])
    // bash itself completes files where the script has nothing.
    if (shell !== 'bash') await offers('muster snapshot inspect ', ['backup.snap'], ['kv'])
  })

t.test('muster completion rejects a missing or unsupported shell name', async t => {
  t.match(await commandLine(['completion', 'csh']), { code: 1, err: /no script for csh.*\n.*bash, zsh, fish/ })
  t.match(await commandLine(['completion']), { code: 1, err: /no shell specified/ })
})
