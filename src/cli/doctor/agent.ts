import { MusterError, errorMessage } from '../../lib/errors.js'
import { tryParseJson, fieldsOf } from '../../lib/data/plain-data.js'
import { platform } from '../../lib/platform/index.js'
import { version } from '../../version.js'
import type { ApiClient } from '../api/client.js'
import { requestReadiness } from '../api/readiness.js'
import type { DoctorResult } from './types.js'

/** Checks whether the agent responds, and returns a diagnostic if it does not. */
export async function probeAgent(
  client: ApiClient,
): Promise<{ readonly isReachable: boolean; readonly finding?: DoctorResult }> {
  try {
    await requestReadiness(client, 'started')
    return { isReachable: true }
  } catch (error) {
    const hint = error instanceof MusterError && error.code === 'CLI_NOT_AGENT' ? error.hint : undefined
    const remedy = hint ?? platform.advice.startAgent
    return { isReachable: false, finding: { topic: 'agent', state: 'bad', message: errorMessage(error), remedy } }
  }
}

/** Checks that the agent is ready, needs no consent and runs the installed version. */
export async function examineAgent(client: ApiClient): Promise<readonly DoctorResult[]> {
  const ready = await client.request('GET', '/v1/agent/ready')
  const { Reason: reason } = fieldsOf(tryParseJson(ready.body))
  const findings: DoctorResult[] = [
    ready.status === 200
      ? { topic: 'agent', state: 'good', message: 'it is ready to accept registrations' }
      : { topic: 'agent', state: 'bad', message: typeof reason === 'string' ? reason : ready.body.trim() },
  ]
  const self = await client.request('GET', '/v1/agent/self')
  const { MusterVersion: running, Insecure: consent } = fieldsOf(fieldsOf(tryParseJson(self.body)).Config)
  if (typeof consent === 'string' && consent !== '')
    findings.push({
      topic: 'agent',
      state: 'warning',
      message: `it runs in insecure mode: ${consent}`,
      remedy:
        'set "encrypt" and ACLs that deny by default; then remove -insecure, "insecure", MUSTER_INSECURE and "encrypt_verify_incoming"',
    })
  if (typeof running === 'string' && running !== version)
    findings.push({
      topic: 'agent',
      state: 'warning',
      message: `it runs version ${running}, but ${version} is installed`,
      remedy: `"${platform.advice.restartAgent}" starts the installed version`,
    })
  return findings
}
