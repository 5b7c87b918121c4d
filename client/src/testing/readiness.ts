import { AgentError, reasonOf } from '../agent-error.js'
import { Agent } from '../agent.js'
import { pause } from '../pause.js'
import type { AgentProcess } from './agent-process.js'

export interface AgentAddresses {
  readonly httpAddress: string
  readonly dnsAddress: string
}

interface CheckEntry {
  readonly CheckID: string
  readonly Type: string
  readonly Status: string
  readonly Output: string
}

const startSeconds = 60
/** The default timeout of a check. */
const firstResultsMs = 10_000
const pollMs = 20

/**
 * Waits until the agent accepts writes, and serves the first results of its checks.
 * @throws Error with the agent's output if it exits or is not ready in time
 */
export async function untilReady(agentProcess: AgentProcess): Promise<AgentAddresses> {
  const deadline = performance.now() + startSeconds * 1000
  for (;;) {
    try {
      const addresses = addressesOf(agentProcess.output)
      const agent = new Agent(addresses.httpAddress, undefined)
      await agent.request('agent/ready')
      await untilFirstResults(agent)
      return addresses
    } catch (error) {
      if (agentProcess.hasExited) throw new Error(`the agent has exited:\n${agentProcess.output}`, { cause: error })
      if (performance.now() >= deadline)
        throw new Error(`the agent is not ready after ${startSeconds} s: ${reasonOf(error)}\n${agentProcess.output}`, {
          cause: error,
        })
      await pause(pollMs)
    }
  }
}

function addressesOf(output: string): AgentAddresses {
  const [, httpPort, dnsPort] = /Client Addr: .*\(HTTP: (\d+),.* DNS: (\d+)\)/.exec(output) ?? []
  if (httpPort === undefined || dnsPort === undefined) throw new Error('it has not printed its ports')
  return { httpAddress: `127.0.0.1:${httpPort}`, dnsAddress: `127.0.0.1:${dnsPort}` }
}

/** A check is critical until it has run, so a test's first request would find no healthy instance. */
async function untilFirstResults(agent: Agent): Promise<void> {
  const deadline = performance.now() + firstResultsMs
  try {
    while (!(await hasFirstResults(agent)) && performance.now() < deadline) await pause(pollMs)
  } catch (error) {
    // If the files enable ACLs, only the test has a token.
    if (!(error instanceof AgentError) || error.status !== 403) throw error
  }
}

async function hasFirstResults(agent: Agent): Promise<boolean> {
  const { body: local = {} } = await agent.request<Record<string, CheckEntry>>('agent/checks')
  const { body: critical = [] } = await agent.request<CheckEntry[]>('health/state/critical')
  const hasFailed = (check: CheckEntry | undefined): boolean =>
    check === undefined || (check.Status === 'critical' && (check.Output !== '' || check.Type === 'ttl'))
  return critical.every(({ CheckID }) => hasFailed(local[CheckID]))
}
