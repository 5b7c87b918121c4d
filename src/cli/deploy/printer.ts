// Prints what a deployment does, as it happens.
import { decodeFile, report, type Diagnostic } from '../../config/index.js'
import type {
  DeploymentRecord,
  Failure,
  Host,
  HostComparison,
  Loss,
  Objection,
  Portion,
  Reporter,
  Stages,
} from '../../deploy/index.js'
import { capitalized } from '../../lib/text/capitalized.js'
import { count } from '../../lib/text/count.js'
import { withHint } from '../../lib/text/hint.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { printable, printableLines } from '../../lib/text/printable.js'
import type { AgentGroup } from '../../model/fleet-status.js'
import { shortCommit, withShortCommits } from '../../model/revision.js'
import { changesOfHosts, linesByHosts } from '../config/host-changes.js'
import type { Io } from '../output/io.js'
import { painter, severityPainter, type Paint } from '../output/style.js'
import { groupText, statusLines } from '../status/lines.js'
import { driftLines } from './drift-lines.js'
import { lossLines } from './loss-lines.js'

export class Printer implements Reporter {
  /** For the text of {@link print}. */
  readonly paint: Paint
  readonly #warnings = new Set<string>()
  readonly #io: Io
  readonly #isJson: boolean
  readonly #record: DeploymentRecord

  constructor(io: Io, isJson: boolean, record: DeploymentRecord) {
    this.#io = io
    this.#isJson = isJson
    this.#record = record
    this.paint = painter(this.#hasColor)
  }

  /** Prints to standard output, unless that is reserved for the JSON. */
  print(text: string): void {
    if (this.#isJson) this.#io.err(text)
    else this.#io.out(text)
  }

  step(line: string): void {
    this.print(`${printable(line)}\n`)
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

  diagnostics(diagnostics: readonly Diagnostic[], contents: ReadonlyMap<string, Buffer>): void {
    const files = [...new Set([...contents.keys(), ...diagnostics.flatMap(({ at }) => at?.file ?? [])])]
    const sourceOf = (file: string): string | undefined => {
      const decoded = decodeFile(file, contents.get(file) ?? Buffer.alloc(0))
      return decoded.ok && decoded.text !== '' ? decoded.text : undefined
    }
    this.#io.err(report('text', { diagnostics, files, sourceOf, highlight: severityPainter(this.#io.errColor) }))
  }

  drift(hosts: readonly Pick<Host, 'name' | 'drift'>[], isAllowed: boolean): void {
    this.#io.err(driftLines(hosts, isAllowed, painter(this.#io.errColor)))
  }

  losses(losses: readonly Loss[]): void {
    this.#io.err(lossLines(losses, painter(this.#io.errColor)))
  }

  stages(started: number, stages: Stages): void {
    this.step(
      started === 0
        ? `Stages of ${shortCommit(this.#record.commit)}, for ${count(stages.flat().length, 'host')}:`
        : 'New stages, so that another host tests what is unverified:',
    )
    const width = String(started + stages.length).length
    for (const [at, stage] of stages.entries())
      this.step(`  ${String(started + at + 1).padStart(width)}  ${stage.join(' ')}`)
  }

  changes(stages: readonly (readonly HostComparison[])[]): void {
    const sections = stages.map(stage => linesByHosts(changesOfHosts(stage), this.#hasColor))
    for (const [at, lines] of sections.entries())
      if (lines !== '') this.print(`\nStage ${at + 1}\n${lines.trimEnd()}\n`)
    if (sections.every(lines => lines === '') && this.#record.drift.size === 0) this.step('No changes.')
  }

  restarts(hosts: readonly string[]): void {
    this.print(`\nWill need a restart: ${printable(hosts.join(', '))}\n`)
  }

  acted(host: string, action: 'copy' | 'restart', failure: Failure | undefined): void {
    const success = action === 'copy' ? 'copied' : 'restarted'
    const failed = this.paint('red', action === 'copy' ? 'the copy failed' : 'the restart failed')
    this.print(`  ${printable(host)}: ${failure === undefined ? success : `${failed}: ${printable(failure.reason)}`}\n`)
    const details = [failure?.output ?? '', capitalized(failure?.hint ?? '')].filter(text => text !== '')
    for (const text of details) this.#io.err(`${printableLines(text).replaceAll(/^/gm, '    ')}\n`)
  }

  verified(hosts: readonly string[], unverified: readonly AgentGroup[]): void {
    for (const host of hosts) this.print(`  ${printable(host)}: ${this.paint('green', 'verified')}\n`)
    for (const group of unverified)
      this.print(`  ${this.paint('yellow', 'Unverified')}: ${printable(groupText(group))}\n`)
  }

  failed({ hosts, status }: Portion): void {
    // An ID that directly follows the code of a color would not be recognized as a word.
    const paint: Paint = (style, text) => this.paint(style, withShortCommits(text))
    const lines = withShortCommits(statusLines(status, this.#io.width, true, paint))
    this.print(`\nStatus of ${printable(listAtMost(hosts, 3))}:\n${lines}`)
    if (status.Unmet.some(({ Code }) => Code === 'check'))
      this.step('"muster explain SERVICE" shows why a check fails.')
    if (status.Problems.some(({ AffectsFiles }) => AffectsFiles))
      this.step('"muster doctor" on that machine shows the cause of a problem with its files.')
  }

  needsRestart(groups: readonly AgentGroup[]): void {
    for (const group of groups)
      this.print(`  ${this.paint('yellow', 'Needs a restart')}: ${printable(groupText(group))}\n`)
  }

  get #hasColor(): boolean {
    return this.#isJson ? this.#io.errColor : this.#io.color
  }
}
