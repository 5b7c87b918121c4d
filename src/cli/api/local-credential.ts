import fs from 'node:fs'
import type { IncomingMessage } from 'node:http'
import path from 'node:path'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { readAtMost } from '../../lib/data/read-at-most.js'
import { errorCode } from '../../lib/errors.js'
import { canonicalPath } from '../../lib/fs/paths.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { peerAddress } from '../../lib/net/listen.js'
import {
  localConnectionName,
  localCredentialFileName,
  localCredentialProof,
  localCredentialRoute,
} from '../../model/acl/local-credential.js'
import type { ClientSettings } from './client-settings.js'

type Target = ClientSettings['target']

export interface LocalCredential {
  readonly secret: string
  /** Its path, as the agent spells it. */
  readonly file: string
  /** The only address that may receive it. A host name or a link may lead elsewhere the next time. */
  readonly target: Target
}

const maxResponseBytes = 16 * 1024
const maxFileBytes = 256

/**
 * Returns the local credential of the agent at `target`, if that agent runs on this machine and is connected directly.
 * `unreadable` means that this user may not read the file.
 * @param get sends a request without credentials
 */
export async function findLocalCredential(
  target: Target,
  get: (path: string) => Promise<IncomingMessage>,
): Promise<LocalCredential | 'unreadable' | undefined> {
  const nonce = process.getBuiltinModule('node:crypto').randomUUID()
  const response = await get(`${localCredentialRoute}?nonce=${nonce}`)
  const connection = target.kind === 'unix' ? canonicalPath(target.path) : localConnectionName(response.socket)
  const host = peerAddress(response.socket) ?? ''
  const body = await readAtMost(response, maxResponseBytes).catch(() => undefined)
  const { File: file, Proofs: proofs } = fieldsOf(tryParseJson(body?.toString() ?? ''))
  if (connection === undefined || typeof file !== 'string' || !Array.isArray(proofs)) return undefined
  try {
    // Any process may have responded, so it must not make this user open a device or another file.
    if (path.basename(file) !== localCredentialFileName || !fs.lstatSync(file).isFile()) return undefined
    const secret = readSmallFile(file, maxFileBytes)?.trim() ?? ''
    if (!/^[0-9a-f]{64}$/.test(secret) || !proofs.includes(localCredentialProof(secret, nonce, connection)))
      return undefined
    const verified = target.kind === 'unix' ? { ...target, path: connection } : { ...target, host }
    return { secret, file, target: verified }
  } catch (error) {
    return ['EACCES', 'EPERM'].includes(errorCode(error) ?? '') ? 'unreadable' : undefined
  }
}
