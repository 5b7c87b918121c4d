import { errorMessage, MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, selectorFlag, stringFlag, type ParsedFlags } from '../../lib/process/flags.js'
import { shellWord } from '../../lib/text/shell-word.js'
import type { AgentSelfJson } from '../../model/api/agent.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import type { CliCommand } from '../command.js'
import { waitTime } from '../input/flag-values.js'
import { formatFlag, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { drain, untilInCatalog } from './drain.js'
import { emptiedServices } from './last-instances.js'
import { listMaintenance } from './list.js'
import { parseMinimum } from './minimum.js'
import { withDrainRules } from './permissions.js'
import { setMaintenance, type Target } from './target.js'
import { undrain } from './undrain.js'

const maxWarnings = 10

export const command: CliCommand = {
  usage: 'maint [options]',
  description:
    'Puts the node or one of its services into maintenance mode: it stays registered but is excluded from service discovery. Without -enable or -disable, lists what is in maintenance.',
  examples: [
    ['muster maint -enable -reason="kernel update"', 'put the whole node into maintenance'],
    ['muster maint -disable', 'end the maintenance'],
    ['muster maint -enable -service=web1 -min-healthy=2 -wait=10m', 'one instance, once two others are healthy'],
    ['muster maint -disable -service=web1 -wait=1m', 'end its maintenance once its checks pass'],
  ],
  flags: [
    boolFlag('enable', 'put into maintenance'),
    boolFlag('disable', 'end the maintenance'),
    stringFlag('reason', 'TEXT', 'reason for the maintenance; with -enable'),
    selectorFlag('service', 'ID', 'a service of the agent instead of the whole node'),
    stringFlag(
      'min-healthy',
      'N|N%',
      'with -enable, require that this many other instances of each service are healthy, or this share of all its instances',
    ),
    stringFlag(
      'wait',
      'DURATION',
      'wait up to this long for -min-healthy or, with -disable, for the checks to pass; then wait until the catalog has the change',
    ),
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments: rightForm,
  async run(flags, io) {
    const options = readOptions(flags)
    const { enable, disable, serviceId, waitMs } = options
    const client = await ApiClient.connect(flags, io)
    if (disable && waitMs !== undefined) await undrain(client, serviceId, waitMs, io)
    else {
      const target = await readTarget(client, options)
      if (enable) await enableMaintenance(target, options, io)
      else if (disable) await setMaintenance(target, false)
      else await listMaintenance(client, options.json, io)
    }
    if (!enable && !disable) return 0
    const state = enable ? 'enabled' : 'disabled'
    io.out(
      serviceId === undefined
        ? `Node maintenance is now ${state}\n`
        : `Service maintenance is now ${state} for "${serviceId}"\n`,
    )
    return 0
  },
}

function readOptions(flags: ParsedFlags) {
  const enable = flagIsSet(flags, 'enable')
  const disable = flagIsSet(flags, 'disable')
  const reason = flagValue(flags, 'reason')
  const service = flagValue(flags, 'service') ?? ''
  const minimum = flagValue(flags, 'min-healthy')
  const waitMs = waitTime(flags)
  if (enable && disable) throw new MusterError('USAGE', 'Only one of -enable or -disable may be provided')
  if (reason !== undefined && !enable) throw new MusterError('USAGE', 'Reason may only be provided with -enable')
  if (service !== '' && !enable && !disable)
    throw new MusterError('USAGE', 'Service requires either -enable or -disable')
  if (minimum !== undefined && !enable) throw new MusterError('USAGE', '-min-healthy requires -enable')
  if (waitMs !== undefined && !enable && !disable) throw new MusterError('USAGE', '-wait requires -enable or -disable')
  const json = wantsJson(flags)
  if (json && (enable || disable))
    throw new MusterError('USAGE', '-format=json is for the list: leave out -enable and -disable')
  return {
    enable,
    disable,
    reason,
    waitMs,
    json,
    serviceId: service === '' ? undefined : service,
    minimum: minimum === undefined ? undefined : parseMinimum(minimum),
  }
}

type Options = ReturnType<typeof readOptions>

/** As in Consul's CLI, this fails if the token cannot read the agent. */
async function readTarget(client: ApiClient, { serviceId, minimum }: Options): Promise<Target> {
  const { Config, DebugConfig } = await client
    .get<Partial<AgentSelfJson>>('/v1/agent/self')
    .catch(async (error: unknown) => {
      throw minimum === undefined ? error : await withDrainRules(error, { node: 'NODE', serviceId }, [])
    })
  return { client, serviceId, node: Config?.NodeName ?? '', onlyPassing: DebugConfig?.DNSOnlyPassing === true }
}

async function enableMaintenance(target: Target, { reason, minimum, waitMs }: Options, io: Io): Promise<void> {
  if (minimum !== undefined) return drain(target, { reason, minimum, waitMs: waitMs ?? 0 }, io)
  await setMaintenance(target, true, reason)
  if (waitMs !== undefined)
    await untilInCatalog(target, waitMs).catch((cause: unknown) => {
      const message = `maintenance mode is on, but is not confirmed: ${errorMessage(cause)}`
      throw new MusterError('CLI_UNCONFIRMED', message, { cause })
    })
  const emptied = await emptiedServices(target)
  for (const name of emptied.slice(0, maxWarnings))
    io.err(`Warning: the service ${JSON.stringify(name)} has no healthy instance left; -min-healthy=1 prevents that\n`)
  if (emptied.length > maxWarnings) io.err(`Warning: the same is true of ${emptied.length - maxWarnings} more\n`)
}

/** Returns the hint for a positional argument, which is most likely the ID of a service. */
function rightForm(flags: ParsedFlags): string {
  const [word = ''] = flags.positional
  if (word === 'enable' || word === 'disable') return `write -${word}, with a dash`
  // The word may be the rest of an unquoted reason, so it must not be proposed as a service.
  if (flags.values.has('reason') || flags.values.has('service'))
    return 'quote a reason that contains spaces, as in -reason="kernel update", and select one service with -service=ID'
  const others = [...flags.values]
    .filter(([name]) => !['enable', 'disable'].includes(name))
    .map(([name, [value = '']]) => `-${name}=${name === 'token' ? 'TOKEN' : shellWord(value)}`)
  const words = [flagIsSet(flags, 'disable') ? '-disable' : '-enable', ...others, `-service=${shellWord(word || 'ID')}`]
  return `select one service with -service:\n    muster maint ${words.join(' ')}`
}
