import { agentFlags } from '../../config/index.js'
import type { CliCommand } from '../command.js'

export const command: CliCommand = {
  usage: 'agent [options]',
  description:
    'Runs an agent. The agent reads its configuration directories, runs the checks, registers the services in the catalog and serves them over DNS and HTTP. File changes take effect immediately. SIGHUP or "muster reload" reloads it; Ctrl-C, SIGTERM or "muster stop" stops it.',
  examples: [
    ['muster agent -dev', 'try it: in memory, on this machine only'],
    ['muster agent -config-dir=./conf', 'one machine: drop files into ./conf'],
    ['muster agent -config-dir=./conf -data-dir=/var/lib/muster', 'with its data in another directory'],
  ],
  flags: agentFlags,
  rejectsArguments: 'specify directories with -config-dir',
  async run(flags, io) {
    const { runAgent } = await import('../../app/index.js')
    return runAgent(flags, io)
  },
}
