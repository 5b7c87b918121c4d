import { flagIsSet, flagValue, type ParsedFlags } from '../../../lib/process/flags.js'
import { errorMessage } from '../../../lib/errors.js'
import { resolveId, putObject } from '../api.js'
import { warnAboutDropped } from '../dropped.js'
import { runWithErrorPrefix, aclCommandError } from '../command-errors.js'
import { objectFlags, stringFlag, tokenIdFlag, boolFlag } from '../flags.js'
import { printObjects } from '../format-fields.js'
import {
  linksFromFlags,
  grantFlags,
  linkLists,
  roleFlags,
  templateUpdateFlags,
  hasNoLinks,
  type FlagLinks,
} from '../link-flags.js'
import { mergedLinks, withTemplateUpdates, type LinkList } from '../merge.js'
import type { ApiToken } from '../objects.js'
import { tokenLines } from '../format-objects.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { wantsJson } from '../../output/format.js'
import type { Io } from '../../output/io.js'

/** The flag that retains the existing entries of each link list. */
const mergeFlags: Readonly<Record<LinkList, string>> = {
  Policies: 'merge-policies',
  Roles: 'merge-roles',
  ServiceIdentities: 'merge-service-identities',
  NodeIdentities: 'merge-node-identities',
  TemplatedPolicies: 'merge-templated-policies',
}

const appendable = ['policy-id', 'policy-name', 'role-id', 'role-name', 'service-identity', 'node-identity']

export const command: CliCommand = {
  usage: 'acl token update [options]',
  description:
    'Changes a token. -append-... adds policies, roles or identities and keeps all others. Without -append-..., the given links replace all existing ones, except the kinds that -merge-... keeps; a warning lists what was removed. If no links are given, they stay.',
  examples: [
    ['muster acl token update -id 4be3 -policy-name kv-read', 'replace everything with this policy'],
    ['muster acl token update -id 4be3 -append-policy-name kv-read', 'add a policy'],
  ],
  flags: [
    tokenIdFlag,
    stringFlag('description', 'TEXT', 'description of the token'),
    ...Object.values(mergeFlags).map(name => boolFlag(name, `keep the existing ${name.slice(6).replaceAll('-', ' ')}`)),
    boolFlag('no-merge', 'remove all policies, roles and identities that are not given'),
    boolFlag('upgrade-legacy', 'convert a legacy token to a current one, dropping its embedded rules'),
    ...grantFlags,
    ...roleFlags,
    ...[...grantFlags, ...roleFlags]
      .filter(({ name }) => appendable.includes(name))
      .map(flag => ({ ...flag, name: `append-${flag.name}`, help: `${flag.help}; added to the existing ones` })),
    ...templateUpdateFlags,
    ...objectFlags,
  ],
  run: async (flags, io) => {
    const idPrefix = flagValue(flags, 'id') ?? ''
    return runWithErrorPrefix(io, `Failed to update token ${idPrefix}`, async () => {
      wantsJson(flags)
      if (idPrefix === '') throw aclCommandError('Cannot update a token without specifying the -id parameter')
      const client = await ApiClient.connect(flags, io)
      const id = await resolveId(client, 'token', idPrefix)
      const before = await readToken(client, id)
      if (flagIsSet(flags, 'upgrade-legacy') && (before.Rules ?? '') === '')
        throw aclCommandError("Can't use -upgrade-legacy on a non-legacy token")
      const { Rules: rules = '', Legacy: _legacy, ...base } = before
      const token = await putObject<ApiToken>(client, `/v1/acl/token/${id}`, {
        ...base,
        ...(rules !== '' && !flagIsSet(flags, 'upgrade-legacy') && { Rules: rules }),
        Description: flagValue(flags, 'description') ?? before.Description,
        ...(await linksAfter(client, before, flags, io)),
      })
      printObjects(io, flags, token, tokenLines)
      warnAboutDropped(io, before, token, '-append-policy-name and the other -append-... flags add without removing')
    })
  },
}

async function readToken(client: ApiClient, id: string): Promise<ApiToken> {
  try {
    return await client.get<ApiToken>(`/v1/acl/token/${id}`)
  } catch (error) {
    throw aclCommandError(`Error when retrieving current token: ${errorMessage(error)}`)
  }
}

async function linksAfter(client: ApiClient, before: ApiToken, flags: ParsedFlags, io: Io): Promise<object> {
  const [specified, appended] = [
    await linksFromFlags(client, flags, io),
    await linksFromFlags(client, flags, io, 'append-'),
  ]
  const isMerged = (list: LinkList): boolean => flagIsSet(flags, mergeFlags[list]) || appended[list].length > 0
  const isReplaced = (list: LinkList): boolean => specified[list].length > 0 && !isMerged(list)
  // As in Consul 1.10, replacing one kind of link drops the other kinds too.
  const replacesAll = flagIsSet(flags, 'no-merge') || (hasNoLinks(appended) && linkLists.some(isReplaced))
  const appendsTo = (list: LinkList): boolean => isMerged(list) || !(replacesAll || isReplaced(list))
  return withTemplateUpdates(mergedLinks(before, concatLinks(specified, appended), appendsTo), flags, io)
}

const concatLinks = (specified: FlagLinks, appended: FlagLinks): FlagLinks => ({
  Policies: [...specified.Policies, ...appended.Policies],
  Roles: [...specified.Roles, ...appended.Roles],
  ServiceIdentities: [...specified.ServiceIdentities, ...appended.ServiceIdentities],
  NodeIdentities: [...specified.NodeIdentities, ...appended.NodeIdentities],
  TemplatedPolicies: specified.TemplatedPolicies,
})
