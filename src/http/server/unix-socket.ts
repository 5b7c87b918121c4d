import { chmod, chown, lstat, readFile, unlink } from 'node:fs/promises'
import { connect } from 'node:net'
import { MusterError } from '../../lib/errors.js'
import { unlessMissing } from '../../lib/fs/unless-missing.js'
import { assertSupported } from '../../lib/platform/index.js'
import type { Settings } from '../../config/index.js'

/**
 * Removes a stale socket file left by a dead process.
 * @throws MusterError HTTP_SOCKET_TAKEN if the path is not a socket or another process is listening on it
 */
export async function clearSocketFile(path: string): Promise<void> {
  assertSupported('unix-socket', `listening on unix://${path}`, 'use an IP address in addresses.http and client_addr')
  const found = await unlessMissing(lstat(path))
  if (found === undefined) return
  if (!found.isSocket())
    throw socketInUseError(path, 'the file is not a socket', 'use another path, or remove the file')
  const isListening = await new Promise<boolean>(resolve => {
    const probe = connect(path, () => {
      probe.destroy()
      resolve(true)
    })
    probe.on('error', () => {
      resolve(false)
    })
  })
  if (isListening)
    throw socketInUseError(path, 'another process is listening on it', 'stop that process, or use another path')
  await unlink(path)
}

/** Applies the mode and owner from `unix_sockets` to a socket file. Empty settings change nothing. */
export async function setSocketPermissions(
  path: string,
  { mode, user, group }: Settings['unixSockets'],
): Promise<void> {
  if (user !== '' || group !== '') {
    await chown(
      path,
      await accountId('/etc/passwd', user, process.getuid?.() ?? 0),
      await accountId('/etc/group', group, process.getgid?.() ?? 0),
    )
  }
  if (mode !== '') await chmod(path, Number.parseInt(mode, 8))
}

async function accountId(file: string, nameOrId: string, fallback: number): Promise<number> {
  if (nameOrId === '') return fallback
  if (/^\d+$/.test(nameOrId)) return Number(nameOrId)
  const lines = (await readFile(file, 'utf8')).split('\n').map(line => line.split(':'))
  const id = lines.find(([name]) => name === nameOrId)?.[2]
  if (id === undefined)
    throw new MusterError('HTTP_SOCKET_OWNER', `unix_sockets: "${nameOrId}" not found in ${file}`, {
      hint: 'specify an existing name or a numeric ID',
    })
  return Number(id)
}

const socketInUseError = (path: string, reason: string, hint: string): MusterError =>
  new MusterError('HTTP_SOCKET_TAKEN', `cannot listen on unix://${path}: ${reason}`, { hint })
