import { MusterError } from '../../../lib/errors.js'
import { flagValue } from '../../../lib/process/flags.js'
import { fullId } from '../api.js'
import { runWithErrorPrefix } from '../command-errors.js'
import { agentFlags, stringFlag } from '../flags.js'
import { Client } from '../../api/client.js'
import type { Command } from '../../command.js'
import { formatFlag, printJson, wantsJson } from '../../output/format.js'

/** The response of `/v1/acl/explain`. */
interface ExplainResponse {
  readonly Resource: string
  readonly Segment: string
  readonly Access: string
  readonly Allow: boolean
  readonly AccessorID: string
  readonly Description: string
  readonly Policy?: string
  readonly Rule?: string
  readonly DefaultPolicy?: string
  readonly GrantedBy: string
}

export const command: Command = {
  usage: 'acl explain [options] RESOURCE[:NAME] read|list|write',
  description:
    'Reports whether the current token has a permission, which policy decides it, and which rule would allow it.',
  exits: [
    [0, 'allowed'],
    [1, 'unknown, because the request to the agent failed'],
    [2, 'denied'],
  ],
  examples: [
    ['muster acl explain -token 4be3... service:web write', 'can this token register the service web?'],
    ['muster acl explain -accessor 9b01 key:app/color read', 'can the token with this accessor ID read the key?'],
    ['muster acl explain operator read', 'for a resource that has no names'],
  ],
  flags: [
    stringFlag('accessor', 'ID', 'check the token with this accessor ID or ID prefix'),
    formatFlag,
    ...agentFlags,
  ],
  interspersed: true,
  async run(flags, io) {
    const [what = '', access = '', ...more] = flags.positional
    if (what === '' || access === '' || more.length > 0)
      throw new MusterError('USAGE', 'a resource and an access level are required', { hint: 'e.g. service:web write' })
    const colon = what.indexOf(':')
    const [resource, segment] = colon < 0 ? [what, ''] : [what.slice(0, colon), what.slice(colon + 1)]
    const isJson = wantsJson(flags)
    let isAllowed = true
    const code = await runWithErrorPrefix(io, 'Error checking permissions', async () => {
      const client = await Client.connect(flags, io)
      const beginning = flagValue(flags, 'accessor')
      const accessor = beginning === undefined ? undefined : await fullId(client, 'token', beginning)
      const said = await client.get<ExplainResponse>('/v1/acl/explain', { resource, segment, access, accessor })
      isAllowed = said.Allow
      if (isJson) printJson(io, said)
      else
        io.out(
          explanation(said)
            .map(line => `${line}\n`)
            .join(''),
        )
    })
    return code === 0 && !isAllowed ? 2 : code
  },
}

function explanation(said: ExplainResponse): readonly string[] {
  const name = said.Segment === '' ? '' : ` on ${JSON.stringify(said.Segment)}`
  const description = said.Description === '' ? '' : ` (${said.Description})`
  return [
    `${said.Allow ? 'allowed' : 'denied'}: ${said.Resource}:${said.Access}${name}`,
    said.AccessorID === '' ? '  for requests without a token' : `  for token ${said.AccessorID}${description}`,
    said.Rule === undefined
      ? `  no rule matches, so acl.default_policy applies: ${said.DefaultPolicy ?? ''}`
      : `  policy ${JSON.stringify(said.Policy)} says: ${said.Rule}`,
    ...(said.Allow ? [] : [`  this rule would allow it: ${said.GrantedBy}`]),
  ]
}
