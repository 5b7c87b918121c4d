import { spawn } from 'node:child_process'

/** A program's exit code and output. */
export interface RunResult {
  readonly code: number | null
  readonly out: string
  readonly err: string
}

/** Runs a program until it exits, for at most `timeout` ms (default: five minutes, which only a hang reaches). */
export function run(
  command: string,
  args: readonly string[],
  options: {
    readonly input?: string
    readonly cwd?: string
    readonly env?: Readonly<Record<string, string>>
    readonly timeout?: number
  } = {},
): Promise<RunResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd: options.cwd, env: { ...process.env, ...options.env } })
    // The timer of spawn's own `timeout` keeps this process alive if the program does not exist.
    const timer = setTimeout(() => child.kill(), options.timeout ?? 300_000).unref()
    let out = ''
    let err = ''
    child.stdout.on('data', (chunk: Buffer) => {
      out += chunk.toString()
    })
    child.stderr.on('data', (chunk: Buffer) => {
      err += chunk.toString()
    })
    child.once('error', reject)
    child.once('close', code => {
      clearTimeout(timer)
      resolve({ code, out, err })
    })
    // The program may exit without reading its input.
    child.stdin.on('error', () => undefined)
    child.stdin.end(options.input ?? '')
  })
}
