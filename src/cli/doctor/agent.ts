import { errorMessage } from '../../lib/errors.js'
import { tryParseJson, fieldsOf } from '../../lib/data/plain-data.js'
import { version } from '../../version.js'
import type { Client } from '../api/client.js'
import type { DoctorResult, AgentContext } from './types.js'

/** Checks whether the agent responds, and returns a diagnostic if it does not. */
export async function probeAgent(
  client: Client,
): Promise<{ readonly answers: boolean; readonly finding?: DoctorResult }> {
  try {
    await client.request('GET', '/v1/agent/ready', { level: 'started' })
    return { answers: true }
  } catch (error) {
    const remedy =
      '"systemctl start muster" starts an installed agent; "journalctl -u muster" shows why it is not running'
    return { answers: false, finding: { topic: 'agent', state: 'bad', found: errorMessage(error), remedy } }
  }
}

/** Checks that the agent is ready and runs the installed version. */
export async function examineAgent({ client, answers }: AgentContext): Promise<readonly DoctorResult[]> {
  if (!answers) return []
  const ready = await client.request('GET', '/v1/agent/ready')
  const { Reason: reason } = fieldsOf(tryParseJson(ready.body))
  const findings: DoctorResult[] = [
    ready.status === 200
      ? { topic: 'agent', state: 'good', found: 'it is ready to accept registrations' }
      : { topic: 'agent', state: 'bad', found: typeof reason === 'string' ? reason : ready.body.trim() },
  ]
  const self = await client.request('GET', '/v1/agent/self')
  const running = fieldsOf(fieldsOf(tryParseJson(self.body)).Config).MusterVersion
  if (typeof running === 'string' && running !== version)
    findings.push({
      topic: 'agent',
      state: 'warning',
      found: `it runs version ${running}, but ${version} is installed`,
      remedy: '"systemctl restart muster" starts the installed version',
    })
  return findings
}
