import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { agentSecrets, grantFields } from '../../cluster/index.js'
import { removeFileSync, replaceFileSync } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { boolean, object, optional, type Decoded } from '../../lib/json/decoders.js'
import type { AgentEnrollment } from '../../model/acl/enrollment.js'
import { readMessage, text } from '../../cluster/rpc/index.js'

const enrollmentFile = (dataDir: string): string => path.join(dataDir, 'enrollment.json')
/** The secrets of an enrollment that has been requested. */
const pendingFile = (dataDir: string): string => path.join(dataDir, 'enrollment-pending.json')

const savedEnrollment = object({
  ...grantFields,
  node: text,
  server: boolean,
  secrets: agentSecrets,
  address: text,
  retainedFor: optional(text),
  isCopy: optional(boolean),
})

/** @throws MusterError ENROLLMENT_FILE, since an agent that ignored the file would run without ACLs */
export function readEnrollment(dataDir: string): AgentEnrollment | undefined {
  const file = enrollmentFile(dataDir)
  // Also false for a data directory that is unusable, which the start then reports.
  if (!fs.existsSync(file)) return undefined
  try {
    return readMessage('its content', savedEnrollment, tryParseJson(readSmallFile(file) ?? ''))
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
const savedRequest = object({
  node: text,
  ca: text,
  secrets: agentSecrets,
  /** Replaces the agent's node ID once the enrollment has succeeded, because that ID is another node's. */
  nodeId: optional(text),
})
export type PendingEnrollment = Decoded<typeof savedRequest>

/** Returns the previous request, or a new one for another node name, as on a clone, or for another cluster. */
export function pendingEnrollment(dataDir: string, node: string, ca: string): PendingEnrollment {
  const file = pendingFile(dataDir)
  try {
    const saved = savedRequest(tryParseJson(readSmallFile(file) ?? ''))
    if (saved.node === node && saved.ca === ca) return saved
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
