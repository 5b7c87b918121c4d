import { statSync } from 'node:fs'
import { MusterError } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { isUuid } from '../../lib/text/uuid.js'

/**
 * Reads the secret file of a declared token.
 * @throws MusterError SECRET_FILE if there is no secret, or the file is accessible to group or others
 */
export function readSecretFile(file: string): string {
  const stats = statSync(file, { throwIfNoEntry: false })
  const text = stats === undefined ? undefined : readSmallFile(file)
  if (stats === undefined || text === undefined)
    throw new MusterError('SECRET_FILE', `${file} does not exist`, {
      hint: `create a secret: (umask 077; cat /proc/sys/kernel/random/uuid > ${file})`,
    })
  if ((stats.mode & 0o077) !== 0)
    throw new MusterError('SECRET_FILE', `${file} is accessible to users other than its owner`, {
      hint: `chmod 600 ${file}`,
    })
  const secret = text.trim()
  if (!isUuid(secret))
    throw new MusterError('SECRET_FILE', `${file} does not contain a UUID`, {
      hint: `write one: cat /proc/sys/kernel/random/uuid > ${file}`,
    })
  return secret
}
