import PQueue from 'p-queue'
import { platform } from '../../lib/platform/index.js'
import { accessError, isPlainName, type Access, type Environment } from './access.js'
import { diagnose, type Failure } from './failure.js'
import { runProgram, type ProgramOptions } from './run-program.js'
import { restartCommand, rsyncCommand, withoutPrompts, type Part } from './ssh.js'

/**
 * By default, sshd drops connections while ten have not authenticated, and all may pass one jump host. Nothing shows
 * when a login has succeeded, so a program counts until it exits.
 */
const maxLogins = 8

/**
 * Copies to machines, and restarts their agents. The methods resolve with undefined on success, and reject with the
 * reason of `signal` once their programs have exited.
 */
export class Machines {
  readonly #access: Access
  readonly #deps: ProgramOptions
  readonly #logins = new PQueue({ concurrency: maxLogins })

  /** @param deps `timeoutMs` limits each program, from its start */
  constructor(access: Access, deps: ProgramOptions) {
    this.#access = access
    this.#deps = deps
  }

  /**
   * @param source a directory with `common/` and `hosts/HOST/`, including `hosts/HOST/REVISION`
   * @param part `revision` sends only that file, and `files` makes both directories equal. `-copy` always copies all.
   */
  copy(host: string, source: string, part: Part, signal: AbortSignal): Promise<Failure | undefined> {
    const access = this.#access
    if (access.copy !== undefined) return this.#runOwnCommand(access.copy, host, source, signal)
    return this.#runOverSsh(rsyncCommand(access, this.#deps.env, { host, source, part }), 'rsync', host, signal)
  }

  /** Restarts the agent without leaving the cluster. `source` is only passed to `-restart-command`. */
  restart(host: string, source: string, signal: AbortSignal): Promise<Failure | undefined> {
    const access = this.#access
    if (access.restartCommand !== undefined) return this.#runOwnCommand(access.restartCommand, host, source, signal)
    return this.#runOverSsh(restartCommand(access, this.#deps.env, host), 'systemctl', host, signal)
  }

  #runOwnCommand(command: string, host: string, source: string, signal: AbortSignal): Promise<Failure | undefined> {
    const { target, user } = this.#access
    const variables = { MUSTER_HOST: host, MUSTER_SOURCE: source, MUSTER_TARGET: target, MUSTER_USER: user }
    return this.#run(platform.processes.shell(command), variables, signal)
  }

  async #runOverSsh(
    argv: readonly string[],
    program: 'rsync' | 'systemctl',
    host: string,
    signal: AbortSignal,
  ): Promise<Failure | undefined> {
    const rejection = isPlainName(host)
      ? accessError(this.#access, true)?.message
      : `${JSON.stringify(host)} is no host name for ssh`
    if (rejection !== undefined) return { cause: 'other', reason: rejection, output: '' }
    const failure = await this.#run(argv, withoutPrompts, signal)
    return failure && diagnose(failure, this.#access, program)
  }

  async #run(argv: readonly string[], variables: Environment, signal: AbortSignal): Promise<Failure | undefined> {
    signal.throwIfAborted()
    // The queue rejects at once on its signal, so it gets one that aborts only while the program waits for its turn.
    const waiting = new AbortController()
    const stopWaiting = (): void => {
      waiting.abort(signal.reason)
    }
    signal.addEventListener('abort', stopWaiting)
    const run = (): Promise<Failure | undefined> => {
      signal.removeEventListener('abort', stopWaiting)
      return runProgram(argv, { ...this.#deps, env: { ...this.#deps.env, ...variables } }, signal)
    }
    return this.#logins.add(run, { signal: waiting.signal })
  }
}
