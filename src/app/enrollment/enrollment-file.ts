import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { readAgentSecrets, readEnrollmentGrant } from '../../cluster/index.js'
import { MessageReader } from '../../cluster/rpc/index.js'
import { tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { removeFileSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { AgentEnrollment, AgentSecrets } from '../../model/acl/enrollment.js'

const enrollmentFile = (dataDir: string): string => path.join(dataDir, 'enrollment.json')
/** The secrets of an enrollment that has been requested. */
const pendingFile = (dataDir: string): string => path.join(dataDir, 'enrollment-pending.json')

/** @throws MusterError ENROLLMENT_FILE, since an agent that ignored the file would run without ACLs */
export function readEnrollment(dataDir: string): AgentEnrollment | undefined {
  const file = enrollmentFile(dataDir)
  // Also false for a data directory that is unusable, which the start then reports.
  if (!fs.existsSync(file)) return undefined
  try {
    const saved = new MessageReader(tryParseJson(readSmallFile(file) ?? ''), 'its content')
    return {
      ...readEnrollmentGrant(saved),
      node: saved.text('node'),
      server: saved.flag('server'),
      secrets: readAgentSecrets(saved.object('secrets')),
      address: saved.text('address'),
    }
  } catch (cause) {
    throw new MusterError('ENROLLMENT_FILE', `${file} cannot be read: ${errorMessage(cause)}`, {
      hint: 'restore the file, or remove it and join again with a token from "muster join-token create -node=NAME"',
    })
  }
}

/** @throws MusterError DATA_DIR */
export function persistEnrollment(dataDir: string, enrollment: AgentEnrollment): void {
  write(enrollmentFile(dataDir), enrollment)
  removeFileSync(pendingFile(dataDir))
}

/**
 * Returns the secrets to enroll with. They are persisted before any server sees them, so that a request whose response
 * was lost can be repeated. Another node name, as on a clone, or another cluster gets new ones.
 * @throws MusterError DATA_DIR
 */
export function pendingSecrets(dataDir: string, node: string, ca: string): AgentSecrets {
  const file = pendingFile(dataDir)
  try {
    const saved = new MessageReader(tryParseJson(readSmallFile(file) ?? ''), file)
    if (saved.text('node') === node && saved.text('ca') === ca) return readAgentSecrets(saved.object('secrets'))
  } catch {
    // There are none to reuse.
  }
  const secrets = { agent: randomUUID(), config_file_service_registration: randomUUID(), dns: randomUUID() }
  write(file, { node, ca, secrets })
  return secrets
}

function write(file: string, content: object): void {
  try {
    replaceFileSync(file, `${JSON.stringify(content, undefined, 2)}\n`)
  } catch (cause) {
    throw new MusterError('DATA_DIR', `cannot save the enrollment to ${file}: ${errorMessage(cause)}`, {
      cause,
      hint: 'data_dir must be writable by the agent and have free space',
    })
  }
}
