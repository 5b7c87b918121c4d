// @requires flock
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { killAll, processesOf } from '../../support/processes.js'

export const lockPrefix = 'jobs/report'

/**
 * The program under the lock. All machines share a file lock, so the kernel detects an overlap without any clock.
 * The program needs four of the five seconds that it gets to stop.
 */
const job = `exec 9>> ../job.flock
flock -n 9 || { date -u +%FT%T.%3NZ >> overlaps; flock 9; }
trap 'trap "" TERM; sleep 4 9>&-; exit' TERM
date -u '+%FT%T.%3NZ the program has started'
while :; do sleep 5 9>&- & wait $!; done
`

/** `muster lock` on one machine, under a service manager that starts it again. */
export class LockCandidate {
  readonly #agent: ClusterAgent
  readonly #token: string
  #isEnabled = false
  #child: ChildProcess | undefined
  #restart: NodeJS.Timeout | undefined

  constructor(agent: ClusterAgent, token: string) {
    this.#agent = agent
    this.#token = token
    fs.writeFileSync(this.#path('job.sh'), job)
    fs.writeFileSync(this.#path('overlaps'), '')
  }

  get runsProgram(): boolean {
    return this.#isEnabled && processesOf([this.#path('job.sh')]).length > 0
  }

  /** The times at which its program started while that of another holder was running. */
  get overlaps(): string[] {
    return fs.readFileSync(this.#path('overlaps'), 'utf8').split('\n').slice(0, -1)
  }

  enable(): void {
    this.#isEnabled = true
    this.boot()
  }

  async disable(): Promise<void> {
    this.#isEnabled = false
    await this.#stop('SIGTERM')
  }

  boot(): void {
    if (this.#isEnabled && this.#child === undefined) this.#start(0)
  }

  async cutPower(): Promise<void> {
    await this.#stop('SIGKILL')
    if (this.#isEnabled) killAll(processesOf([this.#path('job.sh')]))
  }

  #start(failures: number): void {
    const log = fs.openSync(this.#path('lock.log'), 'a')
    const startedAt = performance.now()
    this.#child = spawn(...this.#agent.host.command('muster', ['lock', lockPrefix, 'exec sh "$PWD/job.sh"']), {
      stdio: ['ignore', log, log],
      env: { ...process.env, MUSTER_HTTP_TOKEN: this.#token, NODE_OPTIONS: '' },
    }).once('exit', () => {
      const count = performance.now() - startedAt > 10_000 ? 0 : failures + 1
      this.#restart = setTimeout(this.#start.bind(this, count), Math.min(250 * 2 ** count, 8000))
    })
    fs.closeSync(log)
  }

  async #stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#child?.kill(signal) === true) await once(this.#child, 'exit')
    clearTimeout(this.#restart)
    this.#child = undefined
  }

  #path(file: string): string {
    return path.join(this.#agent.conf, '..', file)
  }
}
