// @requires bash git rsync tar
import fs from 'node:fs'
import path from 'node:path'
import { program } from '../../../support/agent-process.js'
import { readText } from '../../../support/read-text.js'
import { run } from '../../../support/run.js'
import { fencedBlocks } from '../../../support/shell-document.js'
import { deployDirectory, filesOf, machineRoot } from './files.js'
import { managementToken, type Fleet } from './fleet.js'
import { server, type Host, type Repository } from './repository.js'

const page = 'docs/deploy-from-git.md'

function fromManual(pattern: RegExp): string {
  for (const { text } of fencedBlocks(readText(page), 'sh')) {
    const found = pattern.exec(text)?.[1]
    if (found !== undefined) return found
  }
  throw new Error(`no script in ${page} matches ${pattern}`)
}

/** Stands in for `ssh -l root HOST COMMAND...`: it logs the host, and runs the command in the host's directory. */
const sshWrapper = (machines: string, log: string): string => `#!/bin/bash
while [[ $1 == -* ]]; do shift 2; done
host=\${1#root@}
shift
echo "$host" >> '${log}'
command="$*" root='${machineRoot}'
exec bash -c "\${command//$root/${machines}/$host}"
`

export interface JobResult {
  readonly hasPassed: boolean
  readonly output: string
  /** The hosts that the job has copied to, in the order of their first copies. */
  readonly contacted: readonly Host[]
}

/** A git repository with the job of the manual. Only the paths of its token and of the machines' files are replaced. */
export class Job {
  readonly #fleet: Fleet
  readonly #script: string
  readonly #commits = new Map<string, Repository>()

  private constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#script = this.#redirected(fromManual(/^cat > deploy\.sh <<'EOF'\n([^]*?)^EOF$/m))
  }

  static async create(fleet: Fleet): Promise<Job> {
    const job = new Job(fleet)
    job.#write('bin/muster', `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@"\n`)
    job.#write('bin/ssh', sshWrapper(fleet.directory, job.#path('ssh.log')))
    job.#write('fleet/deploy.sh', job.#script)
    job.#write('.gitconfig', '[user]\nname = test\nemail = test@example.com\n')
    const createToken = job.#redirected(fromManual(/^(muster acl policy create[^]*)/m))
    await job.#succeed(`export CONSUL_HTTP_TOKEN=${managementToken}\n${createToken}\ngit init -q`)
    return job
  }

  /** Returns the ID of the new commit. */
  async commit(repository: Repository, message: string): Promise<string> {
    for (const directory of ['common', 'hosts'])
      fs.rmSync(this.#path(`fleet/${directory}`), { recursive: true, force: true })
    for (const [name, content] of filesOf(repository, this.#fleet.addresses)) this.#write(`fleet/${name}`, content)
    const id = await this.#succeed('git add -A; git commit -q --allow-empty -m "$1"; git rev-parse HEAD', message)
    this.#commits.set(id, repository)
    return id
  }

  /** The commit that the REVISION file of a host names. */
  commitOn(host: Host): { readonly id: string; readonly repository: Repository } {
    const revision = this.#fleet.revisionOn(host)
    if (revision === '') return { id: '', repository: [] }
    for (const [id, repository] of this.#commits) if (id.startsWith(revision)) return { id, repository }
    throw new Error(`${host} has the unknown revision ${revision}`)
  }

  /** The commits after `id`, with their diffs. */
  changesSince(id: string): Promise<string> {
    return this.#succeed('git log --reverse --patch --unified=8 --format="%n%h %s" "$1..HEAD"', id)
  }

  async run(wait: string, firstHosts: readonly Host[]): Promise<JobResult> {
    this.#write('ssh.log', '')
    const { code, out } = await this.#shell(`WAIT=${wait} ./deploy.sh "$@" 2>&1`, firstHosts)
    const contacted = new Set(readText(this.#path('ssh.log')).match(/\S+/g) as Host[] | null)
    if (code === null) throw new Error(`the job hangs:\n${out}`)
    return { hasPassed: code === 0, output: `${out}exit code ${code}`, contacted: [...contacted] }
  }

  #path(name: string): string {
    return path.join(this.#fleet.directory, 'job', name)
  }

  #redirected(script: string): string {
    return script
      .replaceAll('/root/deploy.token', this.#path('deploy.token'))
      .replaceAll(`/${deployDirectory}`, `${machineRoot}/${deployDirectory}`)
  }

  #write(name: string, content: string): void {
    fs.mkdirSync(path.dirname(this.#path(name)), { recursive: true })
    fs.writeFileSync(this.#path(name), content, { mode: content.startsWith('#!') ? 0o755 : 0o644 })
  }

  /** The environment is empty, so that no variable of the caller redirects git, rsync or muster. */
  #shell(script: string, args: readonly string[]) {
    const env = [
      `PATH=${this.#path('bin')}:${process.env.PATH ?? ''}`,
      `HOME=${this.#path('')}`,
      `RSYNC_RSH=${this.#path('bin/ssh')}`,
      `MUSTER_HTTP_ADDR=${this.#fleet.agent(server).url}`,
    ]
    return run('env', ['-i', ...env, 'bash', '-ec', script, 'bash', ...args], {
      cwd: this.#path('fleet'),
      timeout: 600_000,
    })
  }

  async #succeed(script: string, ...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.#shell(script, args)
    if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${out}${err}`)
    return out.trim()
  }
}
