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
      ...(saved.has('retainedFor') && { retainedFor: saved.text('retainedFor') }),
      ...(saved.has('isCopy') && { isCopy: saved.flag('isCopy') }),
    }
  } catch (cause) {
    throw new MusterError('ENROLLMENT_FILE', `${file} cannot be read: ${errorMessage(cause)}`, {
      hint: 'restore the file, or remove it and join again with a token from "muster join-token create -node=NAME", with -server for a server',
    })
  }
}

/** @throws MusterError DATA_DIR */
export function persistEnrollment(dataDir: string, enrollment: AgentEnrollment): void {
  write(enrollmentFile(dataDir), enrollment)
  removeFileSync(pendingFile(dataDir))
}

/** @throws MusterError DATA_DIR */
export function updateEnrollment(dataDir: string, fields: Pick<AgentEnrollment, 'retainedFor' | 'isCopy'>): void {
  const enrollment = readEnrollment(dataDir)
  if (enrollment !== undefined) write(enrollmentFile(dataDir), { ...enrollment, ...fields })
}

/** What the agent requests. It is persisted before a server sees it, so that a request can be repeated. */
export interface PendingEnrollment {
  readonly node: string
  readonly ca: string
  readonly secrets: AgentSecrets
  /** Replaces the agent's node ID once the enrollment has succeeded, because that ID is another node's. */
  readonly nodeId?: string | undefined
}

/** Returns the previous request, or a new one for another node name, as on a clone, or for another cluster. */
export function pendingEnrollment(dataDir: string, node: string, ca: string): PendingEnrollment {
  const file = pendingFile(dataDir)
  try {
    const saved = new MessageReader(tryParseJson(readSmallFile(file) ?? ''), file)
    if (saved.text('node') === node && saved.text('ca') === ca)
      return { node, ca, secrets: readAgentSecrets(saved.object('secrets')), nodeId: saved.optionalText('nodeId') }
  } catch {
    // There is no previous request to repeat.
  }
  return {
    node,
    ca,
    secrets: { agent: randomUUID(), config_file_service_registration: randomUUID(), dns: randomUUID() },
  }
}

/** @throws MusterError DATA_DIR */
export function persistPending(dataDir: string, pending: PendingEnrollment): void {
  write(pendingFile(dataDir), pending)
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
