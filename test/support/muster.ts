import { withoutNodeOptions, program, type AgentProcess } from './agent-process.js'
import { commandLine } from './command-line.js'
import { run, type RunResult } from './run.js'

interface CommandOptions {
  readonly agent?: AgentProcess
  readonly input?: string
  readonly cwd?: string
  readonly env?: Readonly<Record<string, string>>
}

/** Runs a muster command in this process, against `agent` if one is given. */
export function muster(
  args: readonly string[],
  { agent, input = '', cwd = process.cwd(), env }: CommandOptions = {},
): Promise<RunResult> {
  return commandLine(args, { input, cwd, env: { ...process.env, ...addressOf(agent), ...env } })
}

/**
 * Runs a muster command in a child process. Use it for agents, for commands that start programs or handle signals, and
 * to test the real output streams.
 */
export function musterProcess(
  args: readonly string[],
  { agent, env, ...rest }: CommandOptions = {},
): Promise<RunResult> {
  return run(...withoutNodeOptions(process.execPath, [program, ...args]), {
    ...rest,
    env: { ...addressOf(agent), ...env },
  })
}

const addressOf = (agent: AgentProcess | undefined): Readonly<Record<string, string>> => ({
  CONSUL_HTTP_ADDR: '',
  MUSTER_HTTP_ADDR: agent === undefined ? '' : `127.0.0.1:${agent.http}`,
})
