import { expandEnvFlag } from '../../config/index.js'
import type { DeploymentRecord, Rollback } from '../../deploy/index.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { shellWord } from '../../lib/text/shell-word.js'
import { clientFlags } from '../api/client-settings.js'

/** The flags that say how to reach the agent and the machines. A token is a secret, and so is left out. */
const repeatedFlags = [
  ...clientFlags.map(({ name }) => name).filter(name => name !== 'token'),
  ...['dir', 'wait', 'target', 'user', 'sudo', 'copy', 'restart', 'restart-command', expandEnvFlag.name],
]

export const flagText = (name: string, value: string): string => `-${name}=${shellWord(value)}`

export function rollbackCommand(rollback: Rollback, flags: ParsedFlags, { access }: DeploymentRecord): string {
  // The `deploy.json5` of the earlier commit may lack what this one has needed to reach the machines.
  const fromFile = (['target', 'user', 'sudo'] as const)
    .filter(name => access && rollback.access && access[name] !== rollback.access[name] && access[name] !== '')
    .map(name => flagText(name, String(access?.[name])))
  return [
    `muster deploy ${rollback.commit}`,
    ...rollback.skip.map(host => flagText('skip', host)),
    ...rollback.first.map(host => flagText('first', host)),
    ...rollback.overwrite.map(host => flagText('overwrite', host)),
    ...rollback.allowedRemovals.map(name => flagText('allow-removal', name)),
    ...repeatedFlags.flatMap(name =>
      (flags.values.get(name) ?? []).map(one => flagText(name, withoutRequestSecrets(one))),
    ),
    ...fromFile,
  ].join(' ')
}
