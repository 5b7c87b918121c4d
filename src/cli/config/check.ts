import { isIP } from 'node:net'
import path from 'node:path'
import { checkProxies, followService, runOnce } from '../../checks/index.js'
import {
  allChecks,
  fileAndLine,
  expandEnvFlag,
  loadOnce,
  machineInterfaces,
  report,
  servedNodeAddress,
  type CheckDefinition,
  type Declared,
  type Origin,
} from '../../config/index.js'
import { mapConcurrently } from '../../lib/async/map-concurrently.js'
import { MusterError } from '../../lib/errors.js'
import { workingDirectory } from '../../lib/fs/paths.js'
import { tryReadForDisplay } from '../../lib/fs/try-read-file.js'
import { flagValue, stringFlag, type FlagSpec } from '../../lib/process/flags.js'
import { count } from '../../lib/text/count.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import type { CliCommand } from '../command.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import type { Io } from '../output/io.js'
import { statusLayout, table } from '../output/table.js'
import { expansionOf } from './expansion.js'
import { withRootAdvice } from './permission.js'

const concurrency = 32
/** A status's index is its exit code. */
const statuses = ['passing', 'warning', 'critical'] as const
const maxReasonLength = 200

interface CheckRunRow {
  readonly CheckID: string
  readonly Name: string
  readonly ServiceID: string
  /** Set for a check in `tags_from_checks`. */
  readonly Tag?: string
  readonly Advisory?: true
  readonly Type: string
  readonly Origin: string
  readonly Status: (typeof statuses)[number] | 'skipped'
  /** In milliseconds. */
  readonly Took: number
  readonly Output: string
}

const advertiseFlag: FlagSpec = stringFlag(
  'advertise',
  'ADDRESS',
  "the node's address, for checks that follow their service (default: the one that an agent would choose with these files)",
)

export const command: CliCommand = {
  usage: 'check [options] PATH...',
  description:
    'Runs the checks in configuration files or directories once, without an agent, and prints the status, time and reason of each. Script checks run too, as the current user. TTL and alias checks are skipped, and advisory checks and the checks in tags_from_checks do not affect the exit code.',
  exits: [
    [0, 'all checks pass'],
    [1, 'the worst status is warning, or the command line is wrong'],
    [2, 'a check is critical, or the files have errors'],
  ],
  examples: [
    ['muster check conf/web.json', 'while writing a check'],
    ['muster check -format=json ./conf', 'in CI, with the full output of each check'],
  ],
  interspersed: true,
  flags: [formatFlag, expandEnvFlag, advertiseFlag],
  async run(flags, io) {
    const json = wantsJson(flags)
    if (flags.positional.length === 0)
      throw new MusterError('USAGE', 'Must specify at least one config file or directory', {
        hint: '"muster checks" lists the checks of a running cluster',
      })
    const paths = flags.positional.map(one => (io.cwd === workingDirectory() ? one : path.resolve(io.cwd, one)))
    const advertised = flagValue(flags, 'advertise')
    if (advertised !== undefined && isIP(advertised) === 0)
      throw new MusterError('USAGE', `-advertise: "${advertised}" is not an IP address`)
    const options = { ...expansionOf(flags, io), allowScripts: true }
    const { settings, declared, diagnostics, files, secrets } = loadOnce(paths, options)
    if (diagnostics.length > 0)
      io.err(
        report('text', {
          diagnostics: diagnostics.map(withRootAdvice),
          files: files.map(file => file.path),
          sourceOf: tryReadForDisplay,
        }),
      )
    if (settings === undefined || diagnostics.some(({ severity }) => severity === 'error')) return 2
    const proxies = checkProxies(settings, io.env, secrets, message => {
      io.err(`Warning: ${message}\n`)
    })
    let nodeAddress = advertised ?? servedNodeAddress(settings)
    if (advertised === undefined && needsNodeAddress(declared)) {
      // Only this load queries the interfaces, since the files may be those of another machine.
      nodeAddress = servedNodeAddress(
        loadOnce(paths, { ...options, interfaces: machineInterfaces }).settings ?? settings,
      )
      io.err(`Assuming that DNS serves this node as ${nodeAddress}; pass -advertise if it has another address.\n`)
    }
    const run = runOnce(settings.tls, { secrets, proxies }, io.interrupted)
    const results = await mapConcurrently(
      checksIn(declared, nodeAddress),
      concurrency,
      async ({ check, origin, tag }): Promise<CheckRunRow> => {
        const startedAt = performance.now()
        const result = await run(check)
        return {
          CheckID: secrets.mask(check.id),
          Name: secrets.mask(check.name),
          ServiceID: secrets.mask(check.serviceId),
          ...(tag !== undefined && { Tag: tag }),
          ...(check.advisory === true && { Advisory: true }),
          Type: check.kind.type,
          Origin: fileAndLine(origin),
          Status: result?.status ?? 'skipped',
          Took: Math.round(performance.now() - startedAt),
          Output: secrets.mask(result?.output ?? `${check.kind.type} checks need an agent`),
        }
      },
    )
    if (io.interrupted.aborted) throw new MusterError('CLI_INTERRUPTED', 'interrupted before all checks had run')
    if (json) printJson(io, results)
    else print(results, io)
    return Math.max(
      0,
      statuses.findLastIndex(status => results.some(one => isCounted(one) && one.Status === status)),
    )
  },
}

const isCounted = ({ Tag, Advisory }: CheckRunRow): boolean => Tag === undefined && Advisory !== true

const needsNodeAddress = ({ services }: Declared): boolean =>
  [...services.values()].some(
    ({ definition: service }) =>
      service.address === '' && allChecks(service).some(check => followService(check, service, '') !== check),
  )

function checksIn(
  { services, checks }: Declared,
  nodeAddress: string,
): readonly { check: CheckDefinition; origin: Origin; tag?: string }[] {
  return [
    ...[...services.values()].flatMap(({ definition: service, origin }) => [
      ...service.checks.map(check => ({ check: followService(check, service, nodeAddress), origin })),
      ...(service.tagChecks ?? []).map(({ tag, check }) => ({
        check: followService(check, service, nodeAddress),
        origin,
        tag,
      })),
    ]),
    ...[...checks.values()].map(({ definition, origin }) => ({ check: definition, origin })),
  ]
}

function print(results: readonly CheckRunRow[], io: Io): void {
  if (results.length === 0) {
    io.err('The files declare no checks.\n')
    return
  }
  const rows = results.map(({ Status, ServiceID, CheckID, Tag, Advisory, Took, Output }) => {
    const reason = withoutRequestSecrets(Output).replace(/\s+/g, ' ').trim()
    return [
      Status,
      ServiceID || '-',
      Tag === undefined ? `${CheckID}${Advisory === true ? ' (advisory)' : ''}` : `tag ${Tag}`,
      Status === 'skipped' ? '-' : formatDuration(milliseconds(Took)),
      reason.length > maxReasonLength ? `${reason.slice(0, maxReasonLength)}…` : reason || '-',
    ]
  })
  io.out(table([['Status', 'Service', 'Check', 'Time', 'Reason'], ...rows], statusLayout(io, 0)))
  const counted = results.filter(isCounted)
  const totals = [...statuses, 'skipped'].flatMap(status => {
    const total = counted.filter(({ Status }) => Status === status).length
    return total === 0 ? [] : `${total} ${status}`
  })
  const others = Object.entries({
    'tag check': results.filter(({ Tag }) => Tag !== undefined).length,
    'advisory check': results.filter(({ Advisory }) => Advisory === true).length,
  }).flatMap(([noun, total]) => (total === 0 ? [] : `${count(total, noun)} not counted`))
  io.out(`${[...totals, ...others].join(', ')}\n`)
}
