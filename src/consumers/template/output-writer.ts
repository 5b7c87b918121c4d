import fs from 'node:fs'
import type PQueue from 'p-queue'
import type { DeclaredTemplate } from '../../config/index.js'
import { checkedFile, unclassified, type DataRead } from '../../model/consumers/templates.js'
import type { Commands } from './commands.js'
import { TemplateDestination } from './destination.js'
import type { JobStatus } from './job-status.js'
import { unguarded, type RenderFailure } from './renderer.js'
import type { Rounds } from './rounds.js'

export interface WriterDeps {
  readonly commands: Commands
  /** Limits concurrent file operations, which share a thread pool with the rest of the process. */
  readonly disk: PQueue
}

interface JobWriterDeps extends WriterDeps {
  readonly status: JobStatus
  readonly reportWrite: ReturnType<Rounds['register']>
  readonly signal: AbortSignal
}

/** Writes a template's output: stages it, runs the check, replaces the destination and requests the command. */
export class OutputWriter {
  /** The data that the destination was rendered from. */
  reads: readonly DataRead[] = [unclassified]
  readonly #definition: DeclaredTemplate['definition']
  readonly #deps: JobWriterDeps
  readonly #destination: TemplateDestination
  /** Identifies the file on disk, so that only a command that started after its write clears the marker. */
  #version = 0

  constructor(definition: DeclaredTemplate['definition'], deps: JobWriterDeps) {
    this.#definition = definition
    this.#deps = deps
    this.#destination = new TemplateDestination(definition)
  }

  /** Requests the command if it has not succeeded since a write before the last restart. */
  resumeCommand(): void {
    if (this.#definition.command.length > 0 && fs.existsSync(this.#destination.marker)) this.#requestCommand()
  }

  /** Resolves to undefined once the destination has this output. */
  async write(output: Buffer, reads: readonly DataRead[], readsKeys: boolean): Promise<RenderFailure | undefined> {
    const failure = await this.#replace(output, reads, readsKeys).catch(async (error: unknown) => {
      const message = unguarded(`cannot write the file: ${await this.#destination.explain(error)}`)
      return { message, isTransient: false }
    })
    if (failure !== undefined) await this.#destination.discard().catch(() => undefined)
    return failure
  }

  async #replace(output: Buffer, reads: readonly DataRead[], readsKeys: boolean): Promise<RenderFailure | undefined> {
    const { disk, status } = this.#deps
    const destination = this.#destination
    const differs = await disk.add(() => destination.stage(output, readsKeys))
    const failure = differs ? await this.#check(reads) : undefined
    if (failure !== undefined) return failure
    this.reads = reads
    if (!differs) return undefined
    this.#version++
    await disk.add(() => destination.commit())
    status.written()
    this.#requestCommand()
    await disk.add(() => destination.flush())
    return undefined
  }

  async #check(reads: readonly DataRead[]): Promise<RenderFailure | undefined> {
    const { commands, signal } = this.#deps
    const { check } = this.#definition
    if (check.length === 0) return undefined
    const args = check.map(word => word.replaceAll(checkedFile, () => this.#destination.staged))
    const { failure, output } = await commands.check(args, this.#definition, signal)
    if (failure === '') return undefined
    const redacted = `the check ${failure}, so the file was not replaced`
    return { message: { text: `${redacted}\n${output}`.trim(), redacted, reads }, isTransient: false }
  }

  #requestCommand(): void {
    const { status, reportWrite } = this.#deps
    const version = this.#version
    if (this.#definition.command.length > 0) status.commandRequested()
    reportWrite(result => {
      const isSettled = result.failure === '' && version === this.#version
      try {
        // Synchronous, so that it cannot remove the marker of the next write.
        if (isSettled) fs.unlinkSync(this.#destination.marker)
      } catch {
        // A marker that stays only repeats the command after a restart.
      }
      status.commandRan(result, isSettled)
    })
  }
}
