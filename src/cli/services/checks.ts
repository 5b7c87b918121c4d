import { firstLine } from '../../lib/text/first-line.js'
import { MusterError } from '../../lib/errors.js'
import type { CheckJson } from '../../model/api/catalog.js'
import { isCheckStatus } from '../../model/catalog/health.js'
import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import { reportEmpty } from '../output/report-empty.js'
import { readFailingAdvisoryChecks } from './advisory-checks.js'
import { age, checkText, countsTowardsHealth } from './check-lines.js'
import { ApiClient } from '../api/client.js'
import { clientFlags } from '../api/client-settings.js'
import { getList } from '../../api-client/hidden-results.js'
import type { CliCommand } from '../command.js'
import { formatFlag, printJson, wantsJson } from '../output/format.js'
import { statusLayout, table } from '../output/table.js'

const severity: readonly string[] = ['critical', 'warning', 'passing']
const statusColumn = 3

export const command: CliCommand = {
  usage: 'checks [options]',
  description:
    'Lists the checks in the catalog, worst first: node, service, status, time since the last status change, and the first line of output. It adds the advisory checks of this agent, and the failing ones of the agents that the token may read. Without a token, it adds all checks of this agent if ACLs hide them in the catalog or no server responds.',
  examples: [
    ['muster checks', 'all checks'],
    ['muster checks -state=critical', 'only critical checks'],
    ['muster checks -detailed', 'with the full output'],
    ['muster checks -format=json', 'for scripts, in the format of /v1/health/state'],
  ],
  flags: [
    stringFlag('state', 'any|passing|warning|critical', 'only checks with this status (default any)'),
    boolFlag('detailed', 'show the full output of each check'),
    stringFlag('filter', 'EXPRESSION', 'only checks that match the filter expression'),
    formatFlag,
    ...clientFlags,
  ],
  rejectsArguments: true,
  async run(flags, io) {
    const json = wantsJson(flags)
    const state = flagValue(flags, 'state') ?? 'any'
    if (state !== 'any' && !isCheckStatus(state))
      throw new MusterError('USAGE', `-state: "${state}" is not a valid check status`, {
        hint: 'write any, passing, warning or critical',
      })
    const client = await ApiClient.connect(flags, io)
    const filter = flagValue(flags, 'filter')
    const print = (found: readonly CheckJson[]): void => {
      const checks = found.toSorted(worstFirst)
      const now = Date.now()
      if (json) printJson(io, checks)
      else if (flagIsSet(flags, 'detailed')) io.out(checks.map(check => detailed(check, now, io.width)).join('\n'))
      else if (checks.length > 0) io.out(table(standard(checks, now), statusLayout(io, statusColumn)))
    }
    const { body: listed, hidden } = await getList<readonly CheckJson[]>(client, `/v1/health/state/${state}`, {
      filter,
    }).catch(async (error: unknown) => {
      const own = isServerError(error) && !client.hasToken ? await ownChecks(client, state, filter) : []
      if (own.length > 0) {
        print(own)
        io.err('Only the checks of this agent are shown.\n')
      }
      throw error
    })
    const [own, advisory] = await Promise.all([
      client.datacenter === '' ? ownChecks(client, state, filter) : [],
      state === 'passing' ? [] : readFailingAdvisoryChecks(client, filter, io),
    ])
    const showsOwn = hidden !== undefined && !client.hasToken
    const others = [
      ...own.filter(check => showsOwn || !countsTowardsHealth(check)),
      ...advisory.filter(hasState(state)),
    ]
    const all = [...new Map([...others, ...listed].map(check => [sortKey(check), check])).values()]
    print(all)
    if (hidden !== undefined && all.length > listed.length)
      io.err(`The checks of other nodes may be missing: ${hidden}\n`)
    else if (all.length === 0)
      reportEmpty(io, hidden, !json && (state === 'any' ? 'There are no checks.' : `No check is ${state}.`))
    return 0
  },
}

const isServerError = (error: unknown): boolean =>
  error instanceof MusterError && error.code === 'CLI_ANSWER' && (error.status ?? 0) >= 500

/** The checks of this agent. The local credential shows them even without servers. */
async function ownChecks(client: ApiClient, state: string, filter: string | undefined): Promise<readonly CheckJson[]> {
  const { status, body } = await client.request('GET', '/v1/agent/checks', { filter })
  const checks = status === 200 ? Object.values(JSON.parse(body) as Record<string, CheckJson>) : []
  return checks.filter(hasState(state))
}

const hasState =
  (state: string) =>
  ({ Status }: CheckJson): boolean =>
    state === 'any' || Status === state

const advisoryNote = ({ Advisory }: CheckJson): string => (Advisory === true ? ' (advisory)' : '')

const standard = (checks: readonly CheckJson[], now: number): string[][] => [
  ['Node', 'Service', 'Check', 'Status', 'Since', 'Output'],
  ...checks.map(check => [
    check.Node,
    check.ServiceID || '-',
    (check.Name || check.CheckID) + advisoryNote(check),
    check.Status,
    age(check.StatusSince, now),
    firstLine(checkText(check)) || '-',
  ]),
]

const rank = ({ Status }: CheckJson): number => severity.indexOf(Status)
const sortKey = ({ Node, ServiceID, CheckID }: CheckJson): string => [Node, ServiceID, CheckID].join('\u0000')

const worstFirst = (a: CheckJson, b: CheckJson): number => rank(a) - rank(b) || (sortKey(a) < sortKey(b) ? -1 : 1)

function detailed(check: CheckJson, now: number, width: number | undefined): string {
  const lines = checkText(check).trimEnd().split('\n')
  const since = check.StatusSince === undefined ? '-' : `${check.StatusSince} (${age(check.StatusSince, now)} ago)`
  return table(
    [
      ['Node:', check.Node],
      ['Service:', check.ServiceID || '-'],
      ['Check:', `${check.Name} (${check.CheckID})${advisoryNote(check)}`],
      ['Status:', check.Status],
      ['Since:', since],
      ...lines.map((line, i) => [i === 0 ? 'Output:' : '', line]),
    ],
    { width },
  )
}
