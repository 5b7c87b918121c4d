import { expandEnvFlag, type ServiceDefinition } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'
import { flagValue, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags, serverFlags, tenancyFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { pairs } from '../input/pairs.js'
import type { Io } from '../output/io.js'
import { sendConcurrently } from './send-concurrently.js'
import { servicesInFiles, toApi } from './service-files.js'

export const command: CliCommand = {
  usage: 'services register [options] [FILE...]',
  description:
    'Registers services with the agent through its API, from files or from flags. They persist across agent restarts until they are deregistered. It prints each service that it has registered. After a failure, it sends no further ones.',
  examples: [
    ['muster services register -name=web -port=80 -tag=v1', 'from flags'],
    ['muster services register web.json', 'from a file; the file itself is not watched'],
  ],
  flags: [
    stringFlag('name', 'NAME', 'name of the service'),
    stringFlag('id', 'ID', 'ID of the service (default: the name)'),
    stringFlag('address', 'ADDRESS', "address (default: the node's)"),
    { name: 'port', type: 'int', placeholder: 'PORT', help: 'port' },
    stringFlag('tag', 'TAG', 'a tag; repeatable', { repeatable: true }),
    stringFlag('meta', 'KEY=VALUE', 'metadata; repeatable', { repeatable: true }),
    stringFlag('tagged-address', 'KEY=ADDRESS:PORT', 'an address by network name; repeatable', { repeatable: true }),
    expandEnvFlag,
    ...clientFlags,
    ...serverFlags,
    ...tenancyFlags,
  ],
  async run(flags, io) {
    const name = flagValue(flags, 'name') ?? ''
    if (name === '' && flags.positional.length === 0)
      throw new MusterError('USAGE', 'Service registration requires at least one argument or flags.')
    const bodies = flags.positional.length > 0 ? await fromFiles(flags, io) : [fromFlags(name, flags)]
    const client = await ApiClient.connect(flags, io)
    client.giveUpAfter(io.interrupted)
    await sendConcurrently(
      bodies,
      io.interrupted,
      body => register(client, body, bodies.length > 1),
      ({ Name }) => {
        io.out(`Registered service: ${Name}\n`)
      },
    )
    return 0
  },
}

/** @throws MusterError CLI_ANSWER, CLI_UNREACHABLE */
async function register(client: ApiClient, body: { readonly Name: string }, isOneOfMany: boolean): Promise<void> {
  try {
    await client.put('/v1/agent/service/register', {}, body)
  } catch (cause) {
    if (!(cause instanceof MusterError) || !isOneOfMany) throw cause
    throw new MusterError(cause.code, `cannot register the service ${body.Name}: ${cause.message}`, {
      cause,
      hint: cause.hint,
      status: cause.status,
    })
  }
}

/** @throws MusterError USAGE if a flag describes another service than the files do */
async function fromFiles(flags: ParsedFlags, io: Io): Promise<readonly { readonly Name: string }[]> {
  const services = await servicesInFiles(flags, io)
  for (const flag of ['name', 'id', 'address', 'port', 'tag', 'meta', 'tagged-address']) {
    const values = (flags.values.get(flag) ?? []).filter(value => value !== '')
    if (values.length === 0) continue
    const isSame = (service: ServiceDefinition): boolean =>
      (flag === 'name' || flag === 'id' || flag === 'address' || flag === 'port') && String(service[flag]) === values[0]
    if (!services.every(isSame))
      throw new MusterError('USAGE', `-${flag} cannot be combined with files`, {
        hint: 'define the service either in a file or with flags',
      })
    io.err(`note: muster services register ignores -${flag} when files are given\n`)
  }
  return services.map(toApi)
}

function fromFlags(name: string, flags: ParsedFlags): { Name: string } & Record<string, unknown> {
  const addresses = Object.entries(pairs(flags, 'tagged-address')).map(([key, value]) => [key, taggedAddress(value)])
  return {
    Name: name,
    ID: flagValue(flags, 'id') ?? '',
    Address: flagValue(flags, 'address') ?? '',
    Port: Number(flagValue(flags, 'port') ?? '0'),
    Tags: flags.values.get('tag') ?? [],
    Meta: pairs(flags, 'meta'),
    ...(addresses.length > 0 && { TaggedAddresses: Object.fromEntries(addresses) as Record<string, unknown> }),
  }
}

/** Parses `10.0.0.1:80` or `[::1]:80`. The port is optional. */
function taggedAddress(text: string): { Address: string; Port: number } {
  const match = /^(?:\[(.+)\]|([^:]*))(?::(\d+))?$/.exec(text)
  if (match === null) throw new MusterError('USAGE', `-tagged-address: "${text}" is not address:port`)
  return { Address: match[1] ?? match[2] ?? '', Port: Number(match[3] ?? '0') }
}
