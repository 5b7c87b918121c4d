import type { AgentProcess } from './agent-process.js'
import { run } from './run.js'

/** The parsed output of `dig`. Each record is a string with single spaces between its fields. */
export interface DigResult {
  readonly status: string
  readonly flags: readonly string[]
  readonly answer: readonly string[]
  readonly authority: readonly string[]
  readonly additional: readonly string[]
}

/** Queries an agent with the real `dig` and its arguments: `dig(agent, 'web.service.consul', 'SRV', '+tcp')`. */
export async function dig(agent: Pick<AgentProcess, 'dns'>, ...args: readonly string[]): Promise<DigResult> {
  return digAt('127.0.0.1', agent.dns, ...args)
}

/** Queries the DNS server at an address. The status is `none` if there is no response. */
export async function digAt(address: string, port: number, ...args: readonly string[]): Promise<DigResult> {
  const { out } = await run('dig', [`@${address}`, '-p', String(port), '+tries=1', '+time=2', ...args])
  return parse(out)
}

function parse(text: string): DigResult {
  const section = (name: string): string[] => {
    const body = new RegExp(`;; ${name} SECTION:\\n([^]*?)(?:\\n\\n|$)`).exec(text)?.[1] ?? ''
    return body
      .split('\n')
      .filter(line => line !== '' && !line.startsWith(';'))
      .map(line => line.replaceAll(/\s+/g, ' '))
  }
  return {
    status: /status: (\w+)/.exec(text)?.[1] ?? 'none',
    flags: /;; flags: ([^;]*);/.exec(text)?.[1]?.split(' ') ?? [],
    answer: section('ANSWER'),
    authority: section('AUTHORITY'),
    additional: section('ADDITIONAL'),
  }
}
