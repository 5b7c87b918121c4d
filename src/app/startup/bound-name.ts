import { createHash } from 'node:crypto'
import path from 'node:path'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'

/*
 * Persists the node name to which the agent token is bound. That token cannot register any other node, so the agent
 * retains the name when the host name changes. The file is ignored once the agent has another token.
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
