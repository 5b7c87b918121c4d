// @requires root debootstrap systemd-nspawn git git-history npm
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { parse } from 'yaml'
import { run, type RunResult } from '../../support/run.js'
import { inOwnControlGroups } from './control-groups.js'
import { debianRoot, must } from './debian-root.js'
import { mountOverlay } from './machine.js'

/**
 * A clean Debian system that resembles a GitHub runner: an ordinary user with sudo, and Node.js outside sudo's PATH.
 * The programs in ./runner replace those that would publish something or need more than a package registry.
 */
export interface Runner {
  /** Its root directory on the host. */
  readonly root: string
  /** Runs a script as that user, in the checkout. */
  sh(script: string): Promise<RunResult>
  /** Like `sh`, but resolves with the trimmed output, and rejects if the script fails. */
  get(script: string): Promise<string>
}

interface Step {
  readonly if?: string
  readonly uses?: string
  readonly with?: { readonly 'fetch-depth'?: number }
  readonly run?: string
  readonly env?: Readonly<Record<string, string>>
}

/** The tag that starts every workflow. Its message is `The notes`. */
export const tag = 'v9.1.0'

/** Copies this Node.js, and commits the working tree to the runner's remote repository. */
const installScript = `
  root=$1
  install -D "$2" "$root/opt/node/bin/node"
  cp -r "$(dirname "$(realpath "$(command -v npm)")")/.." "$root/opt/node/npm"
  ln -s ../npm/bin/npm-cli.js "$root/opt/node/bin/npm"
  cp -r test/system/packaging/runner "$root/opt/mocks"
  install "$(command -v micromamba)" "$root/opt/micromamba"
  # The registries may be behind a proxy with its own CA.
  cat "\${NODE_EXTRA_CA_CERTS:-/dev/null}" >> "$root/etc/ssl/certs/ca-certificates.crt"

  chroot "$root" useradd --create-home runner
  echo 'runner ALL=(ALL) NOPASSWD: ALL' > "$root/etc/sudoers.d/runner"
  mkdir "$root"/home/runner/{work,temp}
  git init --quiet --bare --initial-branch=main "$root/home/runner/origin"
  git push --quiet "$root/home/runner/origin" HEAD:refs/heads/main
  origin() { git --git-dir="$root/home/runner/origin" --work-tree=. -c user.name=test -c user.email=test@localhost "$@"; }
  origin read-tree main
  origin add --all
  origin commit --quiet --allow-empty --message=release
  origin tag --annotate --message='The notes' ${tag}
  chroot "$root" chown --recursive runner: /home/runner`

export async function createRunner(t: Test, variables: Readonly<Record<string, string>>): Promise<Runner> {
  const root = await mountOverlay(t, await debianRoot('runner', ['--include=ca-certificates,curl,git,libatomic1,sudo']))
  await must('bash', ['-ec', installScript, '-', root, process.execPath])
  const environment = Object.entries({
    PATH: '/opt/mocks:/opt/node/bin:/usr/local/bin:/usr/bin:/bin',
    NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt',
    CI: 'true',
    RUNNER_TEMP: '/home/runner/temp',
    GITHUB_REF_NAME: tag,
    ...variables,
  }).map(([name, value]) => `--setenv=${name}=${value}`)
  const [shell, ...prefix] = inOwnControlGroups(t)
  const options = ['--register=no', '--keep-unit', '--as-pid2', '--console=pipe', '--quiet', '--resolv-conf=copy-host']
  const nspawn = [
    'systemd-nspawn',
    '-D',
    root,
    ...options,
    '--user=runner',
    '--chdir=/home/runner/work',
    ...environment,
  ]
  const sh = (script: string): Promise<RunResult> =>
    run(shell, [...prefix, ...nspawn, 'bash', '-ec', script], { timeout: 1_500_000 })
  const get = async (script: string): Promise<string> => {
    const { code, out, err } = await sh(script)
    if (code !== 0) throw new Error(`${script}: exit code ${code}\n${out.slice(-2000)}${err.slice(-4000)}`)
    return out.trim()
  }
  return { root, sh, get }
}

/** Runs the steps of a job, and resolves with their output. */
export async function runJob(runner: Runner, workflow: string, job: string): Promise<string> {
  const { jobs } = parse(fs.readFileSync(path.join('.github/workflows', workflow), 'utf8')) as {
    jobs: Readonly<Record<string, { readonly steps: readonly Step[] }>>
  }
  let output = ''
  // A step that fails ends the job here.
  const steps = (jobs[job]?.steps ?? []).filter(step => step.if !== 'failure()')
  for (const step of steps) output += `${await runner.get(scriptOf(step))}\n`
  return output
}

function scriptOf({ uses = '', with: options, run: script, env = {} }: Step): string {
  // Expressions are not evaluated, so a variable only has some value.
  const exports = Object.keys(env).map(name => `export ${name}=set\n`)
  if (script !== undefined) return exports.join('') + script
  if (uses.startsWith('actions/setup-node@')) return 'node --version'
  if (!uses.startsWith('actions/checkout@')) throw new Error(`the runner cannot run the action ${uses}`)
  const depth = options?.['fetch-depth'] ?? 1
  // The action replaces the tag with one that has no message.
  return `git clone --quiet ${depth === 0 ? '' : `--depth=${depth}`} file:///home/runner/origin . && git tag -f ${tag}`
}
