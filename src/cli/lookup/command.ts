import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { waitTime } from '../input/flag-values.js'
import { addressText } from '../services/service-address.js'
import { waitForEndpoints } from './endpoints.js'
import { pickByWeight } from './pick-by-weight.js'

export const command: CliCommand = {
  usage: 'lookup [options] NAME',
  description:
    "Prints host:port of each instance that is in the agent's A or AAAA answer for a service, one on each line. A backup instance is therefore printed only while no instance of a better priority is healthy. For an instance without a port, only the host is printed. NAME is a service, or the DNS name of a service or a prepared query. With ACLs, your token needs service:read and node:read; root on the agent's machine needs no token.",
  exits: [
    [0, 'at least one instance was printed'],
    [1, 'DNS has no instance, or the lookup failed'],
  ],
  examples: [
    ['muster lookup web', 'all instances'],
    ['muster lookup -one -wait=1m web', 'one instance, as soon as there is one'],
    ['muster lookup -tag=v2 -port=metrics web', 'a named port of the instances with a tag'],
    ['muster lookup web.service.dc2.consul', 'in another datacenter'],
  ],
  interspersed: true,
  flags: [
    boolFlag('one', 'print one instance, chosen at random in proportion to its weight'),
    selectorFlag('tag', 'TAG', 'only instances with this tag'),
    selectorFlag('port', 'NAME', 'print the port of this name, and only instances that have it'),
    stringFlag('wait', 'DURATION', 'how long to wait for the agent and for an instance (default 0s: look up once)'),
    ...clientFlags,
  ],
  async run(flags, io) {
    const name = dnsNameOf(flags)
    const wait = waitTime(flags) ?? 0
    const client = await ApiClient.connect(flags, io)
    const { endpoints, notes } = await waitForEndpoints(client, name, wait)
    const chosen = flagIsSet(flags, 'one') ? pickByWeight(endpoints, Math.random) : endpoints
    const lines = new Set(chosen.map(({ Address, Port }) => `${addressText(Address, Port)}\n`))
    io.out([...lines].sort().join(''))
    for (const note of notes) io.err(`note: ${note}\n`)
    return 0
  },
}

/** Adds `-tag` and `-port` to the name. The agent appends its domain. */
function dnsNameOf(flags: ParsedFlags): string {
  const [name = '', ...more] = flags.positional
  if (name === '' || more.length > 0)
    throw new MusterError('USAGE', 'exactly one service name or DNS name is required', {
      hint: 'e.g. muster lookup web',
    })
  const tag = flagValue(flags, 'tag')
  const port = flagValue(flags, 'port')
  if (tag === undefined && port === undefined) return name
  if (name.includes('.'))
    throw new MusterError('USAGE', `-tag and -port require a plain service name, but "${name}" has a dot`, {
      hint: 'pass only the service, or put everything into the name: TAG.SERVICE.service.PORT.port.DATACENTER',
    })
  return `${tag === undefined ? '' : `${tag}.`}${name}.service${port === undefined ? '' : `.${port}.port`}`
}
