import { MusterError } from '../../lib/errors.js'
import type { CliCommand, CommandEntry } from '../command.js'
import { bashScript } from './bash.js'
import { fishScript } from './fish.js'
import { completionPoints } from './candidates.js'
import { zshScript } from './zsh.js'

const scripts = new Map([
  ['bash', bashScript],
  ['zsh', zshScript],
  ['fish', fishScript],
])

/**
 * Creates `muster completion`. The command list is a parameter because it includes this command, so importing it would
 * be circular.
 */
export const completionCommand = (commands: readonly CommandEntry[]): CliCommand => ({
  usage: 'completion bash|zsh|fish',
  description:
    'Prints a shell script that completes commands, options and their values. The Debian package includes these scripts.',
  examples: [
    ['source <(muster completion bash)', 'in ~/.bashrc; zsh likewise, in ~/.zshrc after compinit'],
    ['muster completion fish | source', 'in ~/.config/fish/config.fish'],
  ],
  flags: [],
  async run({ positional: [shell = '', ...more] }, io) {
    const script = scripts.get(shell)
    if (script === undefined || more.length > 0)
      throw new MusterError('USAGE', shell === '' ? 'no shell specified' : `there is no script for ${shell}`, {
        hint: `write one of ${[...scripts.keys()].join(', ')}`,
      })
    io.out(script(await completionPoints(commands)))
    return 0
  },
})
