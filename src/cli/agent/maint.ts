import { MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, selectsOne, type ParsedFlags } from '../../lib/process/flags.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import { getList, reportEmpty } from '../api/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { isMaintenanceCheck } from '../../model/catalog/health.js'
import { printable } from '../../lib/text/printable.js'
import { shellWord } from '../../lib/text/shell-word.js'
import { pathSegment } from '../../lib/http/path-segment.js'

interface MaintenanceCheckRow {
  readonly CheckID: string
  readonly Node: string
  readonly ServiceID: string
  readonly Notes: string
}

export const command: CliCommand = {
  usage: 'maint [options]',
  description:
    'Puts the node or one of its services into maintenance mode: it stays registered but is excluded from service discovery. Without -enable or -disable, lists what is in maintenance.',
  examples: [
    ['muster maint -enable -reason="kernel update"', 'put the whole node into maintenance'],
    ['muster maint -disable', 'end the maintenance'],
    ['muster maint -enable -service=web1', 'one service only'],
  ],
  flags: [
    { name: 'enable', type: 'bool', help: 'put into maintenance' },
    { name: 'disable', type: 'bool', help: 'end the maintenance' },
    { name: 'reason', type: 'string', placeholder: 'TEXT', help: 'reason for the maintenance; with -enable' },
    {
      name: 'service',
      type: 'string',
      ...selectsOne,
      placeholder: 'ID',
      help: 'a service of the agent instead of the whole node',
    },
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments: rightForm,
  async run(flags, io) {
    const enable = flagIsSet(flags, 'enable')
    const disable = flagIsSet(flags, 'disable')
    const reason = flagValue(flags, 'reason')
    const service = flagValue(flags, 'service') ?? ''
    if (enable && disable) throw new MusterError('USAGE', 'Only one of -enable or -disable may be provided')
    if (reason !== undefined && !enable) throw new MusterError('USAGE', 'Reason may only be provided with -enable')
    if (service !== '' && !enable && !disable)
      throw new MusterError('USAGE', 'Service requires either -enable or -disable')
    const json = wantsJson(flags)
    if (json && (enable || disable))
      throw new MusterError('USAGE', '-format=json is for the list: leave out -enable and -disable')
    const client = await ApiClient.connect(flags, io)
    // As in Consul's CLI, fail if the token cannot read the agent.
    await client.get('/v1/agent/self')
    if (!enable && !disable) {
      const { body, hidden } = await getList<Record<string, MaintenanceCheckRow>>(client, '/v1/agent/checks')
      const entries = inMaintenance(Object.values(body))
      if (entries.length === 0) reportEmpty(io, hidden)
      if (json) printJson(io, entries)
      else io.out(entries.map(formatEntry).join(''))
      return 0
    }
    const path = service === '' ? '/v1/agent/maintenance' : `/v1/agent/service/maintenance/${pathSegment(service)}`
    await client.put(path, { enable: String(enable), reason })
    const state = enable ? 'enabled' : 'disabled'
    io.out(
      service === '' ? `Node maintenance is now ${state}\n` : `Service maintenance is now ${state} for "${service}"\n`,
    )
    return 0
  },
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

interface MaintenanceEntry {
  readonly Node: string
  /** '' for node maintenance. */
  readonly ServiceID: string
  readonly Reason: string
}

const inMaintenance = (checks: readonly MaintenanceCheckRow[]): readonly MaintenanceEntry[] =>
  checks
    .filter(({ CheckID: id }) => isMaintenanceCheck(id))
    .map(({ Node, ServiceID, Notes: Reason }) => ({ Node, ServiceID, Reason }))

const formatEntry = ({ Node, ServiceID, Reason }: MaintenanceEntry): string =>
  ServiceID === ''
    ? `Node:\n  Name:   ${printable(Node)}\n  Reason: ${printable(Reason)}\n\n`
    : `Service:\n  ID:     ${printable(ServiceID)}\n  Reason: ${printable(Reason)}\n\n`
