// @requires git rsync bash
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { commandLine } from '../../support/command-line.js'
import { run } from '../../support/run.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

/** By path. An object is written as JSON, a string that starts with `-> ` as a link, and undefined deletes the file. */
export type Files = Readonly<Record<string, string | object | undefined>>

/** A git repository in `repo`, next to the directories of the machines. */
export class Workspace {
  readonly directory: string
  readonly env: Readonly<Record<string, string>>

  constructor(t: Test) {
    this.directory = temporaryDirectory(t, {
      '.gitconfig': '[user]\nname = test\nemail = test@example.com\n',
      'repo': {},
    })
    this.env = { HOME: this.directory, PATH: `${this.path('bin')}:${process.env.PATH ?? ''}` }
  }

  path(name: string): string {
    return path.join(this.directory, name)
  }

  read(name: string): string | undefined {
    return fs.existsSync(this.path(name)) ? fs.readFileSync(this.path(name), 'utf8') : undefined
  }

  write(files: Files, directory = '.'): void {
    for (const [name, content] of Object.entries(files)) {
      const file = this.path(path.join(directory, name))
      fs.mkdirSync(path.dirname(file), { recursive: true })
      fs.rmSync(file, { force: true })
      const text = typeof content === 'object' ? JSON.stringify(content) : content
      if (text?.startsWith('-> ') === true) fs.symlinkSync(text.slice(3), file)
      else if (text !== undefined) fs.writeFileSync(file, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
    }
  }

  /** Runs a script in `repo`, without the variables of the caller. */
  async sh(script: string, ...args: readonly string[]): Promise<string> {
    const env = Object.entries(this.env).map(pair => pair.join('='))
    const { code, out, err } = await run('env', ['-i', ...env, 'bash', '-ec', script, 'bash', ...args], {
      cwd: this.path('repo'),
    })
    if (code !== 0) throw new Error(`${script}: ${out}${err}`)
    return out.trim()
  }

  /** Resolves with the ID of the new commit. */
  commit(files: Files, message = 'Edit'): Promise<string> {
    this.write(files, 'repo')
    return this.sh('git init -q; git add -A; git commit -q --allow-empty -m "$1"; git rev-parse HEAD', message)
  }

  deploy(port: number, args: readonly string[], { clone = 'repo', env = {}, color = false } = {}) {
    return commandLine(['deploy', ...args], { port, cwd: this.path(clone), env: { ...this.env, ...env }, color })
  }
}

/** Copies into `machines/NAME`, and logs each host in `copies`. */
export const localCopy = `-copy=echo "$MUSTER_HOST" >> ~/copies && mkdir -p ~/machines && rsync -rpc --delete "$MUSTER_SOURCE/" ~/machines/"$MUSTER_HOST/"`
