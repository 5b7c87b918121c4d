import type { KindOf, PollTiming } from '../../schema/kind.js'
import { pollTiming, timingValidators } from '../../schema/options.js'
import { list, string } from '../../../lib/json/decoders.js'

export interface ScriptOptions extends PollTiming {
  readonly type: 'script'
  readonly args: readonly string[]
}

/** Longer than for other checks, since scripts often call other services. */
const scriptTimeout = 30_000

const noArgs: readonly never[] = Object.freeze([])

export const script: KindOf<ScriptOptions> = {
  name: 'script',
  targets: ['args'],
  example: { args: ['sh', '-c', "df / | awk 'NR==2 {print $5; exit ($5+0 > 90)}'"], interval: '1m', advisory: true },
  keys: {
    args: {
      value: 'texts',
      description:
        'Script check: program and arguments, run without a shell. Exit 0 passes, 1 warns, others are critical. Needs `enable_local_script_checks`.',
      api: ['ScriptArgs', 'script_args', 'Args'],
    },
    scriptargs: { value: 'texts', description: 'Alias of `args`.', aliasOf: 'args' },
    script: {
      value: 'text',
      description: 'Deprecated form of `args`.',
      aliasOf: 'args',
      schema: {
        'deprecated': true,
        'x-deprecated': 'use args, a list such as ["sh", "-c", "COMMAND"]',
        'x-alias-is-shell': true,
      },
    },
  },
  polled: true,
  startsProgram: true,
  isSelected: isKeySet => isKeySet('args') && !isKeySet('docker_container_id'),
  options: written => ({ type: 'script', args: written.args ?? noArgs, ...pollTiming(written, scriptTimeout) }),
  storedOptions: { args: list(string), ...timingValidators },
}
