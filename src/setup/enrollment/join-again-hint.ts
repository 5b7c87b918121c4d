import type { Settings } from '../../config/index.js'
import { shellWord } from '../../lib/text/shell-word.js'

export const createTokenCommand = ({ server }: Pick<Settings, 'server'>): string =>
  `muster join-token create${server ? ' -server' : ''}`

/** With `-node`, the token admits no other machine, and works even if the servers still list the name as enrolled. */
export const joinAgainHint = (settings: Pick<Settings, 'server' | 'nodeName'>): string =>
  `create a token with "${createTokenCommand(settings)} -node=${shellWord(settings.nodeName)}"`
  + `${settings.server ? '' : ' and any -service limits that the machine had'}, and run "muster join TOKEN" on this machine`

/** An agent without a valid token cannot find out whether its tokens were replaced or its machine was removed. */
export const unknownTokensHint = (settings: Pick<Settings, 'server' | 'nodeName'>): string =>
  `if the tokens were replaced, copy the output of "muster acl agent-tokens -node=${shellWord(settings.nodeName)}" `
  + `to a file in the config directory of this agent; otherwise ${joinAgainHint(settings)}`
