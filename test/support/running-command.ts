import { spawn, type ChildProcess } from 'node:child_process'
import type { Test } from 'tap'
import { withoutNodeOptions, program, type AgentProcess } from './agent-process.js'

/** A long-running muster command. */
export interface RunningCommand {
  readonly child: ChildProcess
  /** Resolves with the exit code, or null if a signal killed it. */
  readonly exited: Promise<number | null>
  /** Its stdout and stderr so far. */
  readonly out: () => string
}

/** Starts a command against an agent, with its stdin left open. The teardown kills it. */
export function startCommand(
  t: Test,
  agent: Pick<AgentProcess, 'http'> & { readonly address?: string },
  ...args: string[]
): RunningCommand {
  const child = spawn(...withoutNodeOptions(process.execPath, [program, ...args]), {
    env: { ...process.env, MUSTER_HTTP_ADDR: `${agent.address ?? '127.0.0.1'}:${agent.http}` },
    stdio: ['pipe', 'pipe', 'pipe'],
  })
  let out = ''
  const append = (chunk: Buffer): void => {
    out += chunk.toString()
  }
  child.stdout.on('data', append)
  child.stderr.on('data', append)
  t.teardown(() => {
    child.kill('SIGKILL')
  })
  return {
    child,
    out: () => out,
    exited: new Promise(resolve => {
      child.once('close', resolve)
    }),
  }
}
