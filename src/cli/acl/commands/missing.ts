import { anonymousAccessor } from '../../../model/acl/access.js'
import { flagValue, selectorFlag } from '../../../lib/process/flags.js'
import { printable } from '../../../lib/text/printable.js'
import type { DenialReportJson, TokenDenialsJson } from '../../../model/api/acl.js'
import { resolveId } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags } from '../flags.js'
import { formatGoTime } from '../format-fields.js'
import { ApiClient } from '../../api/client.js'
import type { CliCommand } from '../../command.js'
import { formatFlag, printJson, wantsJson } from '../../output/format.js'

export const command: CliCommand = {
  usage: 'acl missing [options]',
  description:
    'Lists the permissions that were denied in the last hour and are still missing, by token, as rules that you can paste into a policy. All other output is comments. Covers all agents in the datacenter.',
  examples: [
    ['muster acl missing', 'all tokens'],
    [
      'muster acl missing -accessor 9b01 | muster acl policy create -name web -rules -',
      'create a policy from the missing permissions of one token',
    ],
  ],
  flags: [
    selectorFlag('accessor', 'ID', 'only the token with this accessor ID or ID prefix'),
    formatFlag,
    ...agentFlags,
  ],
  rejectsArguments: true,
  run: async (flags, io) =>
    runWithErrorPrefix(io, 'Error listing denials', async () => {
      const isJson = wantsJson(flags)
      const client = await ApiClient.connect(flags, io)
      const idPrefix = flagValue(flags, 'accessor')
      const accessor = idPrefix === undefined ? undefined : await resolveId(client, 'token', idPrefix)
      const report = await client.get<DenialReportJson>('/v1/acl/missing', { accessor })
      if (isJson) printJson(io, report)
      else io.out(`${textOf(report)}\n`)
    }),
}

function textOf({ Tokens: tokens, Unanswered: unreachable }: DenialReportJson): string {
  const sections =
    tokens.length === 0 ? ['# No permission that was denied in the last hour is still missing.'] : tokens.map(section)
  return [
    ...(unreachable.length === 0 ? [] : [`# Denials from ${unreachable.join(', ')} are not included: no response.`]),
    ...sections,
  ].join('\n\n')
}

function section({ AccessorID: accessor, Description, Refused: denials, Rules, Denied }: TokenDenialsJson): string {
  const times = denials.reduce((sum, { Count }) => sum + Count, 0)
  const last =
    denials
      .map(({ LastTime }) => LastTime)
      .sort()
      .at(-1) ?? ''
  const subject =
    accessor === anonymousAccessor
      ? `requests without a token (${accessor})`
      : `token ${accessor} (${printable(Description)})`
  return [
    `# ${subject}: denied ${times === 1 ? 'once' : `${times} times`}, last at ${formatGoTime(last)}`,
    ...(accessor === anonymousAccessor && Rules !== ''
      ? ['# These rules would apply to all anonymous requests. Prefer giving the client or agent its own token.']
      : []),
    ...Denied.map(
      ({ Resource, Segment = '', Access, Policy, Rule }) =>
        `# ${Resource}:${Access} on ${JSON.stringify(Segment)} is denied by policy ${JSON.stringify(Policy)}, which no rule can override: ${Rule}`,
    ),
    ...(Rules === '' ? [] : [Rules]),
  ].join('\n')
}
