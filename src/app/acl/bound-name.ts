import { createHash } from 'node:crypto'
import path from 'node:path'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'

/*
 * The node name to which the agent token is bound. The agent could not register under another, so it retains that name
 * when the host name changes. With another agent token, the file no longer applies.
 */

const fileIn = (dataDir: string): string => path.join(dataDir, 'bound-name.json')
const hashOf = (token: string): string => createHash('sha256').update(token).digest('hex')

export function readBoundName(dataDir: string, token: string): string | undefined {
  const { node, tokenHash } = fieldsOf(tryParseJson(tryReadFile(fileIn(dataDir)) ?? ''))
  return typeof node === 'string' && tokenHash === hashOf(token) ? node : undefined
}

export function persistBoundName(dataDir: string, token: string, node: string): void {
  replaceFileSync(fileIn(dataDir), `${JSON.stringify({ node, tokenHash: hashOf(token) })}\n`)
}
