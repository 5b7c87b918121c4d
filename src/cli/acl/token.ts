import path from 'node:path'
import { errorMessage } from '../../lib/errors.js'
import { replaceSecretFile } from '../../lib/fs/durable-files.js'
import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import type { TokenJson, ExpandedTokenJson } from '../../model/api/acl.js'
import type { ApiClient } from '../api/client.js'
import { putObject, readObject, resolveId } from './api.js'
import { aclCommandError } from './command-errors.js'
import { expandedLines } from './expanded-token.js'
import { tokenIdFlag } from './flags.js'
import { printObjects } from './format-fields.js'
import { tokenEntry, tokenLines } from './format-objects.js'
import { grantFlags, hasNoLinks, linksFromFlags, roleFlags, templateUpdateFlags } from './link-flags.js'
import {
  createCommand,
  deleteCommand,
  flagText,
  listCommand,
  printWith,
  objectCommand,
  requireSelector,
  updateCommand,
  type ObjectKind,
} from './object-commands.js'
import { appendLinkFlags, linksAfter, mergeLinkFlags } from './token-links.js'

const token: ObjectKind<TokenJson> = {
  noun: 'token',
  listPath: '/v1/acl/tokens',
  selectors: [tokenIdFlag],
  resolve: ({ client, flags }) => resolveId(client, 'token', flagText(flags, 'id')),
  print: printWith(tokenLines),
  entry: tokenEntry,
}

export const commands = {
  create: createCommand(token, {
    description: 'Creates a token with the specified policies, roles and identities, and shows it with its secret.',
    examples: [
      ['muster acl token create -service-identity web', 'a token for the service web'],
      ['muster acl token create -policy-name kv-read -expires-ttl 1h', 'expires after an hour'],
    ],
    flags: [
      stringFlag('description', 'TEXT', 'description of the token'),
      stringFlag('accessor', 'UUID', 'accessor ID of the token (default: random)'),
      stringFlag('secret', 'UUID', 'secret ID of the token (default: random)'),
      boolFlag('local', 'valid in this datacenter only'),
      stringFlag('expires-ttl', 'DURATION', 'lifetime of the token, 1m to 24h (default: no expiration)', {
        rejectsEmpty: true,
      }),
      stringFlag(
        'token-sink-file',
        'FILE',
        'write the secret to this file, which only you can read, instead of showing it',
      ),
      ...grantFlags,
      ...roleFlags,
    ],
    body: async ({ client, flags, io }) => {
      const links = await linksFromFlags(client, flags, io)
      if (hasNoLinks(links))
        throw aclCommandError(
          'Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, or -node-identity at least once',
        )
      const ttl = flagValue(flags, 'expires-ttl')
      return {
        AccessorID: flagText(flags, 'accessor'),
        SecretID: flagText(flags, 'secret'),
        Description: flagText(flags, 'description'),
        Local: flagIsSet(flags, 'local'),
        ...(ttl !== undefined && { ExpirationTTL: ttl }),
        ...links,
      }
    },
    afterCreate: async ({ client, flags, io }, created) => {
      const sink = flagValue(flags, 'token-sink-file')
      if (sink === undefined) return created
      await writeSecret(client, created, path.resolve(io.cwd, sink))
      return { ...created, SecretID: '<hidden>' }
    },
  }),
  list: listCommand(token, {
    description: 'Lists all tokens. Secrets are shown only with acl:write permission.',
    examples: [['muster acl token list', 'all tokens']],
    separator: '\n',
  }),
  read: objectCommand('token', 'read', {
    description: 'Shows a token, either by accessor ID or the one used for this request.',
    examples: [
      ['muster acl token read -id 4be3', 'by accessor ID prefix'],
      ['muster acl token read -self', 'the current token'],
      ['muster acl token read -id 4be3 -expanded', 'with the rules of all its policies'],
    ],
    flags: [
      tokenIdFlag,
      boolFlag('self', 'show the token used for this request'),
      boolFlag('expanded', 'show the full policies and roles, and the ACL defaults of the agent'),
    ],
    errorPrefix: flags =>
      flagIsSet(flags, 'self') ? 'Error reading token' : `Error reading token ${JSON.stringify(flagText(flags, 'id'))}`,
    validate: flags => {
      if (!flagIsSet(flags, 'self')) requireSelector(token.selectors, flags)
      else if (flagText(flags, 'id') !== '') throw aclCommandError('Cannot specify both -self and -id')
    },
    run: async context => {
      const { client, flags, io } = context
      const key = flagIsSet(flags, 'self') ? 'self' : await token.resolve(context)
      const isExpanded = flagIsSet(flags, 'expanded')
      const missing = `Token not found with ID ${JSON.stringify(flagText(flags, 'id'))}`
      const query = isExpanded ? { expanded: 'true' } : {}
      const item = await readObject<ExpandedTokenJson>(client, `/v1/acl/token/${key}`, missing, query)
      printObjects(io, flags, item, isExpanded ? expandedLines : tokenLines)
    },
  }),
  update: updateCommand(token, {
    description:
      'Changes a token. -append-... adds policies, roles or identities and keeps all others. Without -append-..., the given links replace all existing ones, except the kinds that -merge-... keeps; a warning lists what was removed. If no links are given, they stay.',
    examples: [
      ['muster acl token update -id 4be3 -policy-name kv-read', 'replace everything with this policy'],
      ['muster acl token update -id 4be3 -append-policy-name kv-read', 'add a policy'],
    ],
    flags: [
      tokenIdFlag,
      stringFlag('description', 'TEXT', 'description of the token'),
      ...mergeLinkFlags,
      boolFlag('no-merge', 'remove all policies, roles and identities that are not given'),
      boolFlag('upgrade-legacy', 'convert a legacy token to a current one, dropping its embedded rules'),
      ...grantFlags,
      ...roleFlags,
      ...appendLinkFlags,
      ...templateUpdateFlags,
    ],
    errorPrefix: flags => `Failed to update token ${flagText(flags, 'id')}`,
    read: (client, path) =>
      client.get<TokenJson>(path).catch((error: unknown) => {
        throw aclCommandError(`Error when retrieving current token: ${errorMessage(error)}`)
      }),
    body: async (context, before) => {
      const { flags } = context
      if (flagIsSet(flags, 'upgrade-legacy') && (before.Rules ?? '') === '')
        throw aclCommandError("Can't use -upgrade-legacy on a non-legacy token")
      const { Rules: rules = '', Legacy: _legacy, ...base } = before
      return {
        ...base,
        ...(rules !== '' && !flagIsSet(flags, 'upgrade-legacy') && { Rules: rules }),
        Description: flagValue(flags, 'description') ?? before.Description,
        ...(await linksAfter(context, before)),
      }
    },
    droppedHint: '-append-policy-name and the other -append-... flags add without removing',
  }),
  clone: objectCommand('token', 'clone', {
    description: 'Creates a token with the same permissions as an existing one, and shows it with its secret.',
    examples: [['muster acl token clone -id 4be3 -description "second build server"', 'by ID prefix']],
    flags: [
      tokenIdFlag,
      stringFlag('description', 'TEXT', 'description of the new token (default: that of the original)'),
    ],
    errorPrefix: () => 'Error cloning token',
    validate: flags => {
      requireSelector(token.selectors, flags, 'clone a token')
    },
    run: async context => {
      const { client, flags, io } = context
      const id = await token.resolve(context)
      const body = { Description: flagText(flags, 'description') }
      token.print(io, flags, await putObject<TokenJson>(client, `/v1/acl/token/${id}/clone`, body))
    },
  }),
  delete: deleteCommand(token, {
    description: 'Deletes a token. Further requests that use it are denied.',
    examples: [['muster acl token delete -id 4be3', 'by accessor ID prefix']],
  }),
}

/** Deletes the token if its secret cannot be written, since nobody could use it. */
async function writeSecret(client: ApiClient, { AccessorID, SecretID }: TokenJson, file: string): Promise<void> {
  try {
    await replaceSecretFile(file, SecretID)
  } catch (error) {
    await client.request('DELETE', `/v1/acl/token/${AccessorID}`)
    throw aclCommandError(`Cannot write ${file}: ${errorMessage(error)}`, 'choose another -token-sink-file')
  }
}
