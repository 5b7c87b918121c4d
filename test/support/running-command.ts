import { spawn, type ChildProcess } from 'node:child_process'
import type { Test } from 'tap'
import { plainly, program, type AgentProcess } from './agent-process.js'

/** A long-running muster command. */
export interface RunningCommand {
  readonly child: ChildProcess
  /** Resolves with the exit code, or null if a signal killed it. */
  readonly ended: Promise<number | null>
  /** Its stdout and stderr so far. */
  readonly out: () => string
}

/** Starts a command against an agent, with its stdin left open. The teardown kills it. */
export function startCommand(
  t: Test,
  agent: Pick<AgentProcess, 'http'> & { readonly address?: string },
  ...args: string[]
): RunningCommand {
  const child = spawn(...plainly(process.execPath, [program, ...args]), {
    env: { ...process.env, MUSTER_HTTP_ADDR: `${agent.address ?? '127.0.0.1'}:${agent.http}` },
    stdio: ['pipe', 'pipe', 'pipe'],
  })
  let out = ''
  const keep = (chunk: Buffer): void => {
    out += chunk.toString()
  }
  child.stdout.on('data', keep)
  child.stderr.on('data', keep)
  t.teardown(() => {
    child.kill('SIGKILL')
  })
  return {
    child,
    out: () => out,
    ended: new Promise(resolve => {
      child.once('close', resolve)
    }),
  }
}
