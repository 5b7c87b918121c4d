import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { commandLine } from './command-line.js'
import { temporaryDirectory } from './temporary-directory.js'

/** Contents by path. In a content, `@ROOT` stands for the directory of its side. */
export type Files = Readonly<Record<string, unknown>>

/** Runs `plan` on two new directories. The text output names them `old` and `new`. */
export async function plan(t: Test, before: Files, after: Files, flags: readonly string[] = [], env = {}) {
  const root = temporaryDirectory(t)
  for (const [side, files] of Object.entries({ old: before, new: after }))
    for (const [name, content] of Object.entries({ 'base.json': {}, ...files })) {
      const file = path.join(root, side, name)
      const text = typeof content === 'string' ? content : JSON.stringify(content)
      fs.mkdirSync(path.dirname(file), { recursive: true })
      fs.writeFileSync(file, text.replaceAll('@ROOT', path.join(root, side).replaceAll(path.sep, '/')))
    }
  const { code, out, err } = await commandLine(['plan', path.join(root, 'old'), path.join(root, 'new'), ...flags], {
    env,
  })
  const short = (text: string): string =>
    text
      .replaceAll(root + path.sep, '')
      .replaceAll(path.sep, '/')
      .replaceAll(/(?<=\S) +/g, ' ')
  return { code, out: flags.includes('-format=json') ? out : short(out), err: short(err) }
}
