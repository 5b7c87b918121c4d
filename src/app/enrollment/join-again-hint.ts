import type { Settings } from '../../config/index.js'
import { shellWord } from '../../lib/text/shell-word.js'

export const createTokenCommand = ({ server }: Pick<Settings, 'server'>): string =>
  `muster join-token create${server ? ' -server' : ''}`

/** With `-node`, the token admits no other machine, and works even if the servers still list the name as enrolled. */
export const joinAgainHint = (settings: Pick<Settings, 'server' | 'nodeName'>): string =>
  `create a token with "${createTokenCommand(settings)} -node=${shellWord(settings.nodeName)}"`
  + `${settings.server ? '' : ' and any -service limits that the machine had'}, and run "muster join TOKEN" on this machine`
