// @requires rsync bash
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { Machines, type Access, type Failure } from '../../../src/deploy/copy/index.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

type Files = NonNullable<Parameters<typeof temporaryDirectory>[1]>

export const never = new AbortController().signal

/** Opens no connection: it records its arguments, and runs the command here, after the words in `$AS`. */
const ssh = `printf '%s\\n' "$@" > "$ROOT/arguments"
while [[ $1 == -* ]]; do shift 2; done
shift; cd /; exec $AS /bin/sh -c "$*"`

/** A source, and the target directory of the host `web`. */
export class Site {
  readonly root: string
  readonly env: Record<string, string>

  constructor(t: Test, source: Files, target: Files) {
    this.root = temporaryDirectory(t, { source, target, bin: {} })
    this.env = { PATH: `${this.at('bin')}:${process.env.PATH ?? ''}`, ROOT: this.root }
    fs.chmodSync(this.root, 0o755)
    this.program('ssh', ssh)
  }

  at(name: string): string {
    return path.join(this.root, name)
  }

  read(name: string): string {
    return fs.readFileSync(this.at(name), 'utf8')
  }

  program(name: string, script: string): void {
    fs.writeFileSync(this.at(`bin/${name}`), `#!/bin/bash\n${script}\n`, { mode: 0o755 })
  }

  access(access: Partial<Access> = {}): Access {
    const defaults = { user: 'root', sudo: false, copy: undefined, restartCommand: undefined }
    return { ...defaults, target: this.at('target'), ...access }
  }

  machines(access: Partial<Access> = {}, timeoutMs = 60_000): Machines {
    return new Machines(this.access(access), { env: this.env, cwd: this.root, timeoutMs })
  }

  copy(part: 'revision' | 'files', access: Partial<Access> = {}): Promise<Failure | undefined> {
    return this.machines(access).copy('web', this.at('source'), part, never)
  }

  /** Makes the first two copies of a deployment. */
  async deploy(access: Partial<Access> = {}): Promise<Failure | undefined> {
    return (await this.copy('revision', access)) ?? (await this.copy('files', access))
  }

  /** The mode and the content of each file below a directory. */
  files(directory: string): Record<string, string> {
    const names = fs.readdirSync(this.at(directory), { recursive: true, encoding: 'utf8' }).sort()
    const files = names.filter(name => !fs.lstatSync(this.at(`${directory}/${name}`)).isDirectory())
    return Object.fromEntries(
      files.map(name => [name, `${this.mode(`${directory}/${name}`)} ${this.read(`${directory}/${name}`)}`]),
    )
  }

  mode(name: string): string {
    return (fs.lstatSync(this.at(name)).mode & 0o7777).toString(8)
  }

  chmod(modes: Readonly<Record<string, number>>): void {
    for (const [name, mode] of Object.entries(modes)) fs.chmodSync(this.at(name), mode)
  }
}
