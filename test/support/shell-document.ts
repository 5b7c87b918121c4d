import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { program } from './agent-process.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

/** A fenced block of a document: a script, or commands with what they print. */
export interface Block {
  readonly language: string
  readonly text: string
  readonly line: number
}

/** Returns the fenced blocks of a document in order, including indented ones in lists. */
export const allFencedBlocks = (text: string): readonly Block[] =>
  [...text.matchAll(/^( *)```(.*)\n([^]*?)^\1```$/gm)].map(([, indent = '', language = '', inside = ''], i, all) => ({
    language,
    text: inside.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
    line: text.slice(0, all[i]?.index).split('\n').length,
  }))

/** Returns the fenced blocks with these languages, in order. */
export const fencedBlocks = (text: string, ...languages: readonly string[]): readonly Block[] =>
  allFencedBlocks(text).filter(({ language }) => languages.includes(language))

/** A command and its expected output. A script has none, and only has to succeed. */
interface Step {
  readonly command: string
  readonly prints: string | undefined
}

export const stepsOf = ({ language, text }: Block): readonly Step[] =>
  language === 'sh'
    ? [{ command: text, prints: undefined }]
    : text
        .split(/^\$ /m)
        .slice(1)
        .map(part => {
          const end = part.indexOf('\n')
          return { command: part.slice(0, end), prints: part.slice(end + 1) }
        })

/** Values that differ from run to run: UUIDs, timestamps, ages, indexes and the padding of table columns. */
const varying = [
  /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/,
  /\d{4}-\d\d-\d\d [\d:.]+/,
  /\b\d\d:\d\d:\d\d\b/,
  /(?<= {2})\d+s(?= {2})/,
  /(?<=index |"index":")\d+/,
  /(?<=\w) {2,}/,
].map(({ source }) => source)

/** Matches the output that a document shows. Varying values match others of their kind, and `...` any text. */
export function outputPattern(text: string): RegExp {
  const token = new RegExp([...varying, '\\.{3}', '[^]'].map(source => `(${source})`).join('|'), 'g')
  const patterns = [...varying, '.+']
  const parts = [...text.trimEnd().matchAll(token)].map(
    ([literal, ...groups]) => patterns[groups.indexOf(literal)] ?? literal.replace(/[\\^$*+?.()|[\]{}]/, '\\$&'),
  )
  return new RegExp(`^${parts.join('')}\\s*$`)
}

/** Runs the `sh` and `console` blocks of a document in order, as a reader would. */
export const runDocument = (t: Test, file: string, before = ''): Promise<void> =>
  runBlocks(t, { blocks: blocksOf(file, 'sh', 'console'), before })

/** A `##` section of a document whose commands build on each other. */
export type Tutorial = readonly [file: string, heading: string]

/** Returns the `sh` and `console` blocks of a section or subsection. Throws if it is missing or has none. */
export function tutorialBlocks([file, heading]: Tutorial): readonly LocatedBlock[] {
  const lines = fs.readFileSync(file, 'utf8').split('\n')
  const marker = lines.includes(`## ${heading}`) ? /^## / : /^###? /
  const sectionOf = ({ line }: Block): string | undefined =>
    lines
      .slice(0, line)
      .findLast(text => marker.test(text))
      ?.replace(marker, '')
  const blocks = blocksOf(file, 'sh', 'console').filter(block => sectionOf(block) === heading)
  if (blocks.length === 0) throw new Error(`${file} has no commands under the heading "${heading}"`)
  return blocks
}

/** Runs the commands of a tutorial in order, after the commands in `before`. */
export const runTutorial = (t: Test, tutorial: Tutorial, before = ''): Promise<void> =>
  runBlocks(t, { blocks: tutorialBlocks(tutorial), before })

/** Returns a document's blocks with these languages, each with its file and line. */
export const blocksOf = (file: string, ...languages: readonly string[]): readonly LocatedBlock[] =>
  fencedBlocks(fs.readFileSync(file, 'utf8'), ...languages).map(block => ({ ...block, where: `${file}:${block.line}` }))

export interface LocatedBlock extends Block {
  readonly where: string
}

interface BlockRun {
  readonly blocks: readonly LocatedBlock[]
  /** Setup commands that run before the blocks. */
  readonly before: string
}

/**
 * Runs `sh` and `console` blocks in order in one shell, in a network namespace so that the default ports are free.
 * Every command of a script must succeed. A command in a `console` block must print its documented output within 30 s.
 */
export async function runBlocks(t: Test, { blocks, before }: BlockRun): Promise<void> {
  const home = temporaryDirectory(t)
  // A script instead of a shell function, so that `$!` is the agent's PID.
  const programs = path.join(home, '.programs')
  fs.mkdirSync(programs)
  const start = `#!/bin/sh\nexec ${process.execPath} ${program} "$@"\n`
  fs.writeFileSync(path.join(programs, 'muster'), start, { mode: 0o755 })
  const shell = spawn('unshare', ['--net', '--pid', '--fork', '--kill-child', '--mount-proc', 'bash', '--norc'], {
    cwd: home,
    env: { PATH: `${programs}:${process.env.PATH}`, HOME: home, TMPDIR: home },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  t.teardown(() => shell.kill('SIGKILL'))
  const exited = new Promise<never>((_, reject) => {
    shell.once('error', reject)
    shell.once('exit', code => {
      reject(new Error(`the shell exited with ${code}`))
    })
  })
  exited.catch(() => undefined)
  let stdout = ''
  let onStdout = (): void => undefined
  shell.stdout.on('data', (chunk: Buffer) => {
    stdout += chunk.toString()
    onStdout()
  })
  const output = path.join(home, 'output')
  const execute = async (command: string): Promise<{ readonly failed: string; readonly printed: string }> => {
    stdout = ''
    const done = new Promise<void>(resolve => {
      onStdout = () => {
        if (stdout.includes('\n')) resolve()
      }
    })
    const script = path.join(home, 'step')
    fs.writeFileSync(script, command)
    shell.stdin.write(`failed=; . ${script} > ${output} 2>&1 < /dev/null; echo "ended $failed"\n`)
    await Promise.race([done, exited])
    return { failed: stdout.trim().slice('ended'.length).trim(), printed: fs.readFileSync(output, 'utf8') }
  }
  // Record a failed command instead of exiting, because the background agents are children of this shell.
  await execute(`ip link set lo up
set -E; trap 'failed="$failed $BASH_COMMAND"' ERR`)
  if (before !== '') {
    const { failed, printed } = await execute(before)
    t.equal(failed, '', `the setup commands succeed: ${printed}`)
  }
  for (const { where, ...block } of blocks) {
    for (const { command, prints } of stepsOf(block)) {
      const first = await execute(command)
      if (prints === undefined) {
        t.equal(first.failed, '', `${where} succeeds: ${first.printed}`)
        continue
      }
      let { printed } = first
      // Retry: a file change applies before a person could type the next command, but not always before this test does.
      const matches = async (): Promise<boolean> => {
        if (outputPattern(prints).test(printed.trimEnd())) return true
        printed = (await execute(command)).printed
        return false
      }
      await until(`${where} prints the output shown`, matches, 30_000).catch(() => undefined)
      t.match(printed.trimEnd(), outputPattern(prints), `${where} $ ${command}`)
    }
  }
}
