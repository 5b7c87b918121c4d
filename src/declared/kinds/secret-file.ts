import { errorMessage, MusterError } from '../../lib/errors.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import { decodeText } from '../../lib/text/decode-text.js'
import { isUuid } from '../../lib/text/uuid.js'
import { platform } from '../../lib/platform/index.js'
import { joinSecretHash, parseJoinString } from '../../model/acl/join-string.js'

const maxFileBytes = 64 * 1024

/**
 * Reads the secret file of a declared token.
 * @throws MusterError SECRET_FILE if there is no secret, or the file is accessible to group or others
 */
export function readSecretFile(file: string): string {
  const command = platform.advice.writeSecret(file)
  const secret = readPrivateFile(file, `create a secret: ${command}`)
  if (!isUuid(secret))
    throw new MusterError('SECRET_FILE', `${file} does not contain a UUID`, { hint: `write one: ${command}` })
  return secret
}

/**
 * Reads the file of a declared join token, and returns what the catalog stores of it.
 * @throws MusterError SECRET_FILE, JOIN_TOKEN_INVALID
 */
export function readJoinTokenFile(file: string): { readonly hash: string; readonly ca: string } {
  const hint = 'write the output of "muster join-token generate" to it'
  const { server, ca, secret } = parseJoinString(readPrivateFile(file, hint), `the join token in ${file}`)
  if (server)
    throw new MusterError('SECRET_FILE', `${file} contains a server's token, which cannot be declared`, { hint })
  return { hash: joinSecretHash(secret), ca }
}

function readPrivateFile(file: string, hintIfMissing: string): string {
  const { advice, files } = platform
  const bytes = readSmallFileBytes(file, maxFileBytes)
  if (bytes === undefined) throw new MusterError('SECRET_FILE', `${file} does not exist`, { hint: hintIfMissing })
  if (files.isShared(file))
    throw new MusterError('SECRET_FILE', `${file} is accessible to users other than its owner`, {
      hint: advice.restrictFile(file),
    })
  try {
    return decodeText(bytes, file).trim()
  } catch (error) {
    throw new MusterError('SECRET_FILE', errorMessage(error), { hint: 'convert the file to UTF-8' })
  }
}
