import type { AgentEnrollment } from '../../model/acl/enrollment.js'
import { quote } from '../read/key-diagnostic.js'
import type { AddressChoice } from './interface-address.js'
import type { SettingsReader } from './settings-reader.js'
import type { Mode } from '../mode.js'

/** The agent's previous state, according to its data directory. */
export interface AgentHistory {
  /** Whether the data directory has etcd member data, meaning that this was a server in a cluster. */
  readonly etcd: boolean
  /** Whether this was a server in a cluster whose data only the other servers have now. */
  readonly mustRejoin?: boolean
  /** The role assigned by its settings or by a join; undefined if it has none yet. */
  readonly role: 'server' | 'client' | undefined
  readonly enrollment?: AgentEnrollment | undefined
  /** Whether it has an agent token that was set through the API. */
  readonly hasAgentToken?: boolean
  /** Whether the data directory has a keyring now. A running agent writes one after it has read its history. */
  readonly hasKeyring?: () => boolean
  readonly addressChoice?: AddressChoice | undefined
  /** Returns the node name to which the agent token was bound in an earlier run, given the token in the files. */
  readonly boundName?: (configuredToken: string) => string | undefined
}

/** Inputs to the mode other than the configuration. */
export interface ModeContext {
  readonly dev: boolean
  readonly history: AgentHistory
  /** Until it has enrolled, a server has no key, and waits as a client agent. */
  readonly isPending?: boolean
}

const single: Mode = { server: true, engine: 'lmdb', hasNoRole: false, bootstrap: true, bootstrapExpect: 1 }
const client: Mode = { server: false, engine: 'none', hasNoRole: false, bootstrap: false, bootstrapExpect: 0 }

/**
 * Determines whether this agent is a single server, a clustered server, a server on an external etcd, or a client
 * agent. Without server or join settings it keeps its previous role, or starts as a single server that may later become
 * a client agent. A clustered server stays clustered.
 */
export function resolveMode(reader: SettingsReader, { dev, history, isPending }: ModeContext): Mode {
  const mode = chooseMode(reader, dev, history)
  checkBootstrap(reader)
  if (dev) checkDev(reader)
  else if (mode.engine === 'external') checkExternal(reader)
  else if (mode.engine === 'none') checkClient(reader)
  else if (mode.engine === 'etcd') checkExpect(reader, history)
  else checkSingle(reader)
  return isPending === true ? client : mode
}

const listed = (reader: SettingsReader, keys: readonly string[]): string | undefined =>
  keys.find(key => reader.list(key).length > 0)
const lanJoin = (reader: SettingsReader): string | undefined => listed(reader, ['retry_join', 'start_join'])
const wanJoin = (reader: SettingsReader): string | undefined => listed(reader, ['retry_join_wan', 'start_join_wan'])

function chooseMode(reader: SettingsReader, dev: boolean, history: AgentHistory): Mode {
  const server = reader.written('server')
  const expect = reader.number('bootstrap_expect')
  const clustered: Mode = { ...single, engine: 'etcd', bootstrap: false, bootstrapExpect: expect }
  if (dev) return { ...single, engine: 'memory' }
  if (reader.list('store.etcd.endpoints').length > 0) return { ...clustered, engine: 'external', bootstrapExpect: 0 }
  if (server === false || (server === undefined && lanJoin(reader) !== undefined)) return client
  if (expect > 1 || history.etcd) return clustered
  if (history.mustRejoin === true && (server === true || history.role !== 'client')) return clustered
  if (reader.flag('bootstrap') || expect === 1) return single
  if (server === true && lanJoin(reader) !== undefined) return clustered
  if (server === true || wanJoin(reader) !== undefined) return single
  if (history.role === 'client') return client
  return { ...single, hasNoRole: history.role === undefined }
}

function checkBootstrap(reader: SettingsReader): void {
  const bootstrap = reader.flag('bootstrap')
  const expect = reader.number('bootstrap_expect')
  const external = reader.list('store.etcd.endpoints').length > 0
  if (bootstrap && expect > 1) {
    reader.report('bootstrap_expect', {
      code: 'bootstrap',
      message: "'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive",
      hint: 'keep "bootstrap_expect"',
    })
  } else if (bootstrap && expect === 1) {
    reader.report('bootstrap', {
      severity: 'warning',
      code: 'bootstrap',
      message: '"bootstrap" and "bootstrap_expect": 1 are equivalent',
      hint: 'keep "bootstrap_expect"',
    })
  }
  if (reader.written('server') === true || external) return
  const report = reader.written('server') === undefined ? reader.reportMissing.bind(reader) : reader.report.bind(reader)
  if (expect > 0)
    report('bootstrap_expect', {
      code: 'bootstrap',
      message: "'bootstrap_expect > 0' requires 'server = true'",
      hint: 'set "server" to true',
    })
  else if (bootstrap)
    report('bootstrap', {
      code: 'bootstrap',
      message: "'bootstrap = true' requires 'server = true'",
      hint: 'set "server" to true',
    })
}

/** A -dev server keeps everything in memory, so it cannot be part of a LAN cluster. */
function checkDev(reader: SettingsReader): void {
  const join = lanJoin(reader)
  const hint = 'leave out -dev, and specify a directory with -data-dir'
  if (reader.written('server') === false)
    reader.report('server', {
      code: 'dev-mode',
      message: '-dev runs a single server, but "server" is false',
      hint,
    })
  if (reader.number('bootstrap_expect') > 1) {
    reader.report('bootstrap_expect', {
      code: 'dev-mode',
      message: '-dev runs a single server: "bootstrap_expect" can only be 1',
      hint,
    })
  }
  if (join !== undefined)
    reader.report(join, {
      code: 'dev-mode',
      message: `-dev runs a single server, which joins no others: ${quote(join)} cannot be used with it`,
      hint,
    })
  if (reader.list('store.etcd.endpoints').length > 0) {
    reader.report('store.etcd.endpoints', {
      code: 'dev-mode',
      message: '-dev keeps everything in memory: "store.etcd.endpoints" cannot be used with it',
      hint,
    })
  }
}

function checkExternal(reader: SettingsReader): void {
  if (reader.written('server') === false) {
    reader.report('server', {
      code: 'external-etcd',
      message: '"server" is false, but "store.etcd.endpoints" makes this agent a server',
      hint: 'remove one of them',
    })
  }
  for (const key of ['bootstrap', 'bootstrap_expect'] as const) {
    if (reader.written(key) === undefined || reader.written(key) === false || reader.written(key) === 0) continue
    reader.report(key, {
      severity: 'warning',
      code: 'ignored-key',
      message: `${quote(key)} is ignored: the external etcd at "store.etcd.endpoints" needs no bootstrap`,
      hint: 'remove it',
    })
  }
}

function checkClient(reader: SettingsReader): void {
  const join = wanJoin(reader)
  if (join === undefined) return
  const report = reader.written('server') === undefined ? reader.reportMissing.bind(reader) : reader.report.bind(reader)
  report(join, {
    code: 'client-mode',
    message: `${quote(join)} requires 'server = true': only servers know other datacenters`,
    hint: 'remove it, or set "server" to true',
  })
}

function checkExpect(reader: SettingsReader, history: AgentHistory): void {
  const expect = reader.number('bootstrap_expect')
  if ((history.etcd || history.mustRejoin === true) && (expect === 1 || reader.flag('bootstrap'))) {
    reader.report(expect === 1 ? 'bootstrap_expect' : 'bootstrap', {
      severity: 'warning',
      code: 'ignored-key',
      message: 'this server is a member of a cluster now, so it rejoins that cluster instead of bootstrapping',
      hint: 'remove the setting; if the other servers are permanently lost, recover with raft/peers.json',
    })
  }
  if (expect === 2) {
    reader.report('bootstrap_expect', {
      severity: 'warning',
      code: 'no-fault-tolerance',
      message: 'bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance.',
      hint: 'use 3 servers, or 1',
    })
  } else if (expect > 0 && expect % 2 === 0) {
    reader.report('bootstrap_expect', {
      severity: 'warning',
      code: 'even-servers',
      message:
        'bootstrap_expect is even number: A cluster with an even number of servers does not achieve optimum fault tolerance.',
      hint: `use ${expect - 1} or ${expect + 1} servers`,
    })
  }
}

function checkSingle(reader: SettingsReader): void {
  const join = lanJoin(reader)
  if (reader.written('server') !== true || join === undefined) return
  reader.report(join, {
    severity: 'warning',
    code: 'joins-no-servers',
    message: `this server bootstraps its own cluster, so ${quote(join)} cannot join it to an existing one`,
    hint: 'set "bootstrap_expect" to the number of servers',
  })
}
