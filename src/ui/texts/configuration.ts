import { count } from './count.js'

/** The strings for an agent's files and templates. */
export const configurationTexts = {
  files: {
    title: 'Files',
    owner: (node: string) =>
      `These are the files of ${node}, the agent that serves this page. The files of other agents stay on their machines.`,
    none: 'This agent has no configuration files',
    noneDetail: 'Start it with -config-dir=./conf and put files there.',
    noneIn: (paths: string) => `Add a file to ${paths}; it takes effect immediately.`,
    states: {
      'applied': 'applied',
      'last-good': 'invalid; its last valid version is in effect',
      'refused': 'invalid; not applied',
    },
    heldBack: 'held back by an error in other settings',
    declares: (services: number, checks: number) => `${count(services, 'service')}, ${count(checks, 'check')}`,
    declaresNothing: 'settings',
    tabs: { files: 'Files', reloads: 'Reloads', plan: 'Plan', settings: 'Settings' },
    line: (line: number) => `line ${line}`,
    hint: 'To do:',
    otherLocation: 'See also:',
    cut: 'The file is truncated; only its beginning is shown.',
    masked: 'Secrets are masked.',
    reloads: 'Recent reloads',
    causes: { start: 'start', file: 'a file changed', signal: 'SIGHUP', api: 'muster reload' },
    outcomes: { applied: 'applied', partly: 'partly applied', refused: 'refused' },
    changes: (added: number, changed: number, removed: number) =>
      Object.entries({ added, changed, removed })
        .flatMap(([what, number]) => (number > 0 ? [`${number} ${what}`] : []))
        .join(', ') || 'nothing changed',
    when: 'When',
    cause: 'Cause',
    outcome: 'Outcome',
    change: 'Changes',
    found: 'Findings',
    findings: (errors: number, warnings: number) =>
      [...(errors > 0 ? [count(errors, 'error')] : []), ...(warnings > 0 ? [count(warnings, 'warning')] : [])].join(
        ', ',
      ) || 'none',
    took: 'Took',
    planNothing: 'The running configuration matches the files',
    planNothingDetail: 'A reload would change nothing.',
    planTitle: 'What a reload would change',
    operations: { add: 'add', change: 'change', remove: 'remove' } as Readonly<Record<string, string>>,
    restart: 'Waiting for a restart',
    running: 'Running',
    written: 'In the file',
    key: 'Key',
    value: 'Value',
    origin: 'Set by',
    originNone: 'default or command line',
    searchSettings: 'Search settings',
    onlySet: 'only settings from files',
  },
  templates: {
    title: 'Templates',
    none: 'This agent has no templates',
    noneDetail: 'A template block in the configuration keeps a file current, such as that of a load balancer.',
    states: { loading: 'loading', waiting: 'waiting', ok: 'current', failed: 'failed' },
    commandPending: 'command pending',
    rendered: 'rendered',
    neverRendered: 'not rendered yet',
    waitingFor: 'Waiting for',
    filtered: 'ACLs hide entries of',
    lastError: 'Last error',
    command: (error: string) => `The command ${error === '' ? 'succeeded' : error}`,
    redacted: "Details are omitted, because your token cannot read all of the template's data.",
  },
} as const
