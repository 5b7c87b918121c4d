// Records what a deployment has done, and prints it as it happens.
import type { Host, Loss, Objection } from '../../deploy/index.js'
import { sameData } from '../../lib/data/plain-data.js'
import { capitalized } from '../../lib/text/capitalized.js'
import { count } from '../../lib/text/count.js'
import { withHint } from '../../lib/text/hint.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { printable, printableLines } from '../../lib/text/printable.js'
import type { AgentGroup, FleetStatus } from '../../model/fleet-status.js'
import { shortCommit, withShortCommits } from '../../model/revision.js'
import type { Io } from '../output/io.js'
import { painter, severityPainter, type Paint } from '../output/style.js'
import { groupText, statusLines } from '../status/lines.js'
import type { CopyFailure } from './copy.js'
import { lossLines } from './loss-lines.js'

type Stages = readonly (readonly string[])[]

/** `pending` has not been contacted. `copied` has the files, and is not verified. */
export type HostState =
  | 'pending'
  | 'skipped'
  | 'no-directory'
  | 'copying'
  | 'copy-failed'
  | 'copied'
  | 'failed'
  | 'verified'

export class Progress {
  commit = ''
  hosts: readonly Host[] = []
  /** Those that have started, and those that remain. */
  stages: Stages = []
  losses: readonly Loss[] = []
  readonly states = new Map<string, HostState>()
  /** For the text of {@link print}. */
  readonly paint: Paint
  readonly #unverified = new Map<string, AgentGroup>()
  readonly #warnings = new Set<string>()
  readonly #io: Io
  readonly #isJson: boolean

  constructor(io: Io, isJson: boolean) {
    this.#io = io
    this.#isJson = isJson
    this.paint = painter(isJson ? io.errColor : io.color)
  }

  get unverified(): readonly AgentGroup[] {
    return [...this.#unverified.values()]
  }

  /** Whether a copy has started. */
  get hasCopied(): boolean {
    return [...this.states.values()].some(isTouched)
  }

  /** Prints to standard output, unless that is reserved for the JSON. */
  print(text: string): void {
    if (this.#isJson) this.#io.err(text)
    else this.#io.out(text)
  }

  readonly note = (line: string): void => {
    this.#io.err(`${printable(line)}\n`)
  }

  /** Prints each warning once. */
  object({ severity, message, hint }: Objection): void {
    const label = severityPainter(this.#io.errColor)(severity, capitalized(severity))
    if (severity === 'error') this.#io.err(`${label}: ${printable(message)}\n  ${printable(hint ?? '')}\n`)
    else if (!this.#warnings.has(message)) this.#io.err(`${label}: ${printable(withHint(message, hint))}\n`)
    this.#warnings.add(message)
  }

  lose(losses: readonly Loss[]): void {
    this.losses = losses
    this.#io.err(lossLines(losses, painter(this.#io.errColor)))
  }

  /** Prints the stages from number `started` on, unless they are already known. */
  plan(started: number, remaining: Stages): void {
    const stages = [...this.stages.slice(0, started), ...remaining]
    if (sameData(stages, this.stages)) return
    this.stages = stages
    const hosts = count(remaining.flat().length, 'host')
    this.print(
      started === 0
        ? `Stages of ${shortCommit(this.commit)}, for ${hosts}:\n`
        : 'New stages, so that another host tests what is unverified:\n',
    )
    const width = String(stages.length).length
    for (const [at, stage] of remaining.entries())
      this.print(`  ${String(started + at + 1).padStart(width)}  ${printable(stage.join(' '))}\n`)
  }

  copied(host: string, failure: CopyFailure | undefined): void {
    this.states.set(host, failure === undefined ? 'copied' : 'copy-failed')
    const failed = this.paint('red', 'the copy failed')
    const result = failure === undefined ? 'copied' : `${failed}: ${printable(failure.reason)}`
    this.print(`  ${printable(host)}: ${result}\n`)
    if (failure !== undefined && failure.output !== '')
      this.#io.err(`${printableLines(failure.output).replaceAll(/^/gm, '    ')}\n`)
  }

  /** Records the status in which some hosts have passed. */
  verified(hosts: readonly string[], { Unverified }: FleetStatus): void {
    for (const host of hosts) {
      if (this.states.get(host) !== 'verified') this.print(`  ${printable(host)}: ${this.paint('green', 'verified')}\n`)
      this.states.set(host, 'verified')
    }
    for (const group of Unverified) {
      const key = `${group.Code} ${group.Message}`
      const known = this.#unverified.get(key)?.Nodes ?? []
      const Nodes = group.Nodes.filter(node => !known.includes(node))
      if (Nodes.length > 0 || !this.#unverified.has(key))
        this.print(`  ${this.paint('yellow', 'Unverified')}: ${printable(groupText({ ...group, Nodes }))}\n`)
      this.#unverified.set(key, { ...group, Nodes: [...known, ...Nodes] })
    }
  }

  /** Records the last status of hosts that have not passed in time. */
  failed(hosts: readonly string[], status: FleetStatus): void {
    const { Unmet, Problems, Agents } = status
    const problems = Problems.filter(({ AffectsFiles, Severity }) => AffectsFiles || Severity === 'error')
    const named = new Set(
      [...Unmet, ...problems, ...Agents.Unknown].flatMap(({ Nodes }) => Nodes.map(node => node.toLowerCase())),
    )
    const blamed = hosts.filter(host => named.has(host.toLowerCase()))
    for (const host of blamed.length > 0 ? blamed : hosts) this.states.set(host, 'failed')
    // An ID that directly follows the code of a color would not be recognized as a word.
    const paint: Paint = (style, text) => this.paint(style, withShortCommits(text))
    const lines = withShortCommits(statusLines(status, this.#io.width, true, paint))
    this.print(`\nStatus of ${printable(listAtMost(hosts, 3))}:\n${lines}`)
    if (Unmet.some(({ Code }) => Code === 'check')) this.print('"muster explain SERVICE" shows why a check fails.\n')
  }
}

export const isTouched = (state: HostState | undefined): boolean =>
  state !== undefined && state !== 'pending' && state !== 'skipped' && state !== 'no-directory'
