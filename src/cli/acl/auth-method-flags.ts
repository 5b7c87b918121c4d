import { errorMessage } from '../../lib/errors.js'
import { flagValue, stringFlag, type FlagSpec, type ParsedFlags } from '../../lib/process/flags.js'
import { isObject } from '../../lib/data/plain-data.js'
import type { AuthMethodJson } from '../../model/api/acl.js'
import { readDataText } from '../input/data-argument.js'
import type { Io } from '../output/io.js'
import { parseUserJson } from '../input/parse-json.js'
import { aclCommandError } from './command-errors.js'

export const authMethodFlags: readonly FlagSpec[] = [
  stringFlag('name', 'NAME', 'name of the auth method (required)'),
  stringFlag('display-name', 'TEXT', 'display name of the auth method'),
  stringFlag('description', 'TEXT', 'description of the auth method'),
  stringFlag('max-token-ttl', 'DURATION', 'lifetime of tokens created by login, 1m to 24h (default: no expiration)'),
  stringFlag('token-locality', 'local|global', 'locality of tokens created by login (default local)'),
  stringFlag('config', 'JSON', 'auth method configuration; @FILE reads a file, - reads stdin'),
  stringFlag('kubernetes-host', 'URL', 'type kubernetes: address of the API server'),
  stringFlag('kubernetes-ca-cert', 'PEM', "type kubernetes: CA of the API server's certificate; @FILE reads a file"),
  stringFlag('kubernetes-service-account-jwt', 'JWT', 'type kubernetes: JWT for authenticating to the API server'),
]

/**
 * The fields of an auth method that the flags set.
 * @param current the configuration that the -kubernetes-... flags change when there is no -config
 */
export async function authMethodFromFlags(
  flags: ParsedFlags,
  io: Io,
  current?: AuthMethodJson['Config'],
): Promise<Readonly<Record<string, unknown>>> {
  const base = flags.values.has('config') ? await configOf(flags, io) : current
  const config = { ...base, ...(await kubernetesOf(flags, io)) }
  const fields = {
    DisplayName: flagValue(flags, 'display-name'),
    Description: flagValue(flags, 'description'),
    MaxTokenTTL: flagValue(flags, 'max-token-ttl'),
    TokenLocality: flagValue(flags, 'token-locality'),
    Config: Object.keys(config).length > 0 ? config : undefined,
  }
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))
}

async function configOf(flags: ParsedFlags, io: Io): Promise<Readonly<Record<string, unknown>>> {
  const argument = flagValue(flags, 'config')
  if (argument === undefined) return {}
  const text = await readDataText(argument, io)
  let config: unknown
  try {
    config = parseUserJson(text, JSON.parse)
  } catch (error) {
    throw aclCommandError(`Error parsing JSON for auth method config: ${errorMessage(error)}`)
  }
  if (!isObject(config)) throw aclCommandError('Error parsing JSON for auth method config: an object was expected')
  return config
}

async function kubernetesOf(flags: ParsedFlags, io: Io): Promise<Readonly<Record<string, string>>> {
  const host = flagValue(flags, 'kubernetes-host')
  const cert = flagValue(flags, 'kubernetes-ca-cert')
  const jwt = flagValue(flags, 'kubernetes-service-account-jwt')
  return {
    ...(host !== undefined && { Host: host }),
    ...(cert !== undefined && { CACert: await readDataText(cert, io) }),
    ...(jwt !== undefined && { ServiceAccountJWT: jwt.trim() }),
  }
}
