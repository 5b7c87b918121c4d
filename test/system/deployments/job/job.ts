// @requires bash git rsync
import fs from 'node:fs'
import path from 'node:path'
import { program } from '../../../support/agent-process.js'
import { readText } from '../../../support/read-text.js'
import { run } from '../../../support/run.js'
import { fencedBlocks } from '../../../support/shell-document.js'
import { writeFile } from './disks.js'
import type { Drift } from './drift.js'
import { deployDirectory, filesOf, machineRoot } from './files.js'
import { managementToken, type Fleet } from './fleet.js'
import { withLinks } from './links.js'
import { server, type Host, type Repository } from './repository.js'
import { Ssh } from './ssh.js'

const page = 'docs/deploy-from-git.md'

export interface Commit {
  readonly id: string
  /** Its position in the order in which the commits were made. */
  readonly index: number
  readonly repository: Repository
  /** The names in its `Allow-Removal` trailers. */
  readonly allowed: readonly string[]
}

/** The scripts that create the directory `../clone`. `$1` is an earlier commit. */
const stale =
  'git init -q ../clone; cd ../clone; git remote add origin ../fleet; git fetch -q origin "$1"; git checkout -q -b outdated "$1"'
const clones = {
  full: 'git clone -q . ../clone',
  shallow: 'git clone -q --depth=1 "file://$PWD" ../clone',
  stale,
  diverged: `${stale}; echo {} > common/other.json5; git add -A; git commit -q -m Other`,
}
export type Clone = keyof typeof clones

export interface JobResult {
  readonly code: number | null
  readonly command: string
  readonly output: string
  readonly Outcome: string
  readonly Stages: readonly (readonly Host[])[]
  readonly Hosts: readonly { readonly Name: Host; readonly State: string }[]
  readonly LostNames: readonly { readonly Name: string; readonly Hosts: readonly Host[] }[]
  readonly Drift?: readonly Drift[]
  readonly Rollback: string
}

/** A git repository, and the token of the manual to deploy it with. */
export class Job {
  readonly commits: Commit[] = []
  readonly ssh: Ssh
  readonly #fleet: Fleet

  private constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.ssh = new Ssh(fleet.directory)
  }

  static async create(fleet: Fleet): Promise<Job> {
    const job = new Job(fleet)
    job.#write('bin/muster', `#!/bin/sh\necho $$ > "$HOME/pid"\nexec '${process.execPath}' '${program}' "$@"\n`)
    job.#write('bin/ssh', job.ssh.script)
    job.#write('.gitconfig', '[user]\nname = test\nemail = test@example.com\n')
    fs.mkdirSync(job.#path('fleet'))
    const createToken = fencedBlocks(readText(page), 'sh').find(({ text }) => text.includes('acl policy create'))
    if (createToken === undefined) throw new Error(`no script in ${page} creates the token`)
    const script = createToken.text.replaceAll('/root/deploy.token', job.#path('deploy.token'))
    await job.succeed(
      `git init -q; unset MUSTER_HTTP_TOKEN_FILE; export CONSUL_HTTP_TOKEN=${managementToken}\n${script}`,
    )
    return job
  }

  get head(): Commit {
    const head = this.commits.at(-1)
    if (head === undefined) throw new Error('there is no commit yet')
    return head
  }

  async commit(repository: Repository, subject: string, allowed: readonly string[] = []): Promise<void> {
    for (const name of fs.readdirSync(this.#path('fleet')).filter(one => one !== '.git'))
      fs.rmSync(this.#path(`fleet/${name}`), { recursive: true })
    for (const [name, entry] of withLinks(filesOf(repository, this.#fleet.addresses), repository)) {
      const file = this.#path(`fleet/${name}`)
      fs.mkdirSync(path.dirname(file), { recursive: true })
      if ('linkTo' in entry) fs.symlinkSync(path.relative(path.dirname(name), entry.linkTo), file)
      else writeFile(file, entry)
    }
    const message = [subject, '', ...allowed.map(name => `Allow-Removal: ${name}`)].join('\n')
    const id = await this.succeed('git add -A; git commit -q --allow-empty -m "$1"; git rev-parse HEAD', message)
    this.commits.push({ id, index: this.commits.length, repository, allowed })
  }

  /** Replaces the last commits by one with the same files, as a squash merge does. Their branch remains. */
  async squash(count: number): Promise<void> {
    const script = `git branch "merged-$2"; git reset -q --soft "$(git rev-list -n $(($1 + 1)) HEAD | tail -n 1)"
      git commit -q --allow-empty -m "Merge $2"; git rev-parse HEAD`
    const index = this.commits.length
    const id = await this.succeed(script, String(count), String(index))
    this.commits.push({ id, index, repository: this.head.repository, allowed: [] })
  }

  /** The commits after `id`, with their diffs. */
  changesSince(id: string): Promise<string> {
    return this.succeed('git log --reverse --patch --unified=8 --format="%n%h %B" "$1..HEAD"', id)
  }

  /** Replaces the last clone. Returns the start of a script that runs in the new one. */
  async clone(kind: Clone, earlier = ''): Promise<string> {
    await this.succeed(`rm -rf ../clone; ${clones[kind]}`, earlier)
    return 'cd ../clone;'
  }

  /** Runs a script that ends in `muster deploy`, to which it passes `flags`. */
  async deploy(script: string, flags: readonly string[]): Promise<JobResult> {
    const target = `-target=${machineRoot}/${deployDirectory}`
    const { code, out, err } = await this.#shell(`${script} "$@"`, [target, '-format=json', ...flags])
    const command = [script, ...flags].join(' ')
    const output = `$ ${command}\n${err}exit code ${code}`
    if (code === null || !out.startsWith('{')) throw new Error(`the job hangs or has crashed:\n${output}`)
    return { ...(JSON.parse(out) as JobResult), code, command, output }
  }

  /** Signals the `muster` that has started last. */
  interrupt(signal: NodeJS.Signals): void {
    process.kill(Number(readText(this.#path('pid'))), signal)
  }

  /** The environment is empty, so that no variable of the caller redirects git, rsync or muster. */
  #shell(script: string, args: readonly string[]) {
    const env = [
      `PATH=${this.#path('bin')}:${process.env.PATH ?? ''}`,
      `HOME=${this.#path('')}`,
      `RSYNC_RSH=${this.#path('bin/ssh')}`,
      `MUSTER_HTTP_ADDR=${this.#fleet.agent(server).url}`,
      `MUSTER_HTTP_TOKEN_FILE=${this.#path('deploy.token')}`,
    ]
    return run('env', ['-i', ...env, 'bash', '-ec', script, 'bash', ...args], {
      cwd: this.#path('fleet'),
      timeout: 600_000,
    })
  }

  async succeed(script: string, ...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.#shell(script, args)
    if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${out}${err}`)
    return out.trim()
  }

  #path(name: string): string {
    return path.join(this.#fleet.directory, 'job', name)
  }

  #write(name: string, content: string): void {
    writeFile(this.#path(name), { content, isExecutable: content.startsWith('#!') })
  }
}
