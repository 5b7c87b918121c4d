import type { DeclaredTemplate } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { TemplateError } from '../../lib/go-template/index.js'
import { compileBytes, compileTemplate, type Compiled } from './compile.js'
import type { LastGoodSources } from './last-good-sources.js'
import { SourceWriters } from './source-writers.js'

/**
 * How long a source must stay the same while a process has it open for writing. The wait is shorter if there is no
 * earlier version to use meanwhile.
 */
const maxPauseMs = { open: 60_000, first: 3000 }

/** The source of one template. While it is invalid or incomplete, the last version that compiled stays in use. */
export class TemplateSource {
  compiled: Compiled | undefined
  /** Why the current version does not compile. */
  error: TemplateError | undefined
  readonly #goodSources: LastGoodSources
  readonly #writers: SourceWriters

  constructor(goodSources: LastGoodSources, clock: Clock) {
    this.#goodSources = goodSources
    this.#writers = new SourceWriters(clock)
  }

  /** Reads and compiles the source. Resolves to false if it is still being written, and must be read again. */
  async read(declared: () => DeclaredTemplate, signal: AbortSignal): Promise<boolean> {
    const { definition } = declared()
    const maxPause = this.#goodSources.get(definition) === undefined ? maxPauseMs.first : maxPauseMs.open
    const isIncomplete = definition.source !== '' && (await this.#writers.isBeingWritten(definition.source, maxPause))
    if (signal.aborted) return true
    if (isIncomplete) {
      this.compiled ??= this.#lastGood(definition)
      return false
    }
    const result = compileTemplate(declared(), this.compiled)
    if (result instanceof TemplateError) {
      this.error = result
      this.compiled ??= this.#lastGood(definition)
      return true
    }
    this.error = undefined
    if (result !== this.compiled) this.#goodSources.set(definition, result.bytes)
    this.compiled = result
    return true
  }

  /** The version that was persisted before a restart. */
  #lastGood(definition: DeclaredTemplate['definition']): Compiled | undefined {
    const bytes = this.#goodSources.get(definition)
    const result = bytes === undefined ? undefined : compileBytes(definition, bytes)
    return result instanceof TemplateError ? undefined : result
  }
}
