import fs from 'node:fs'
import { Writable } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import { commandClock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import { createLogHub, LogFile, type LogHub, type Logger } from '../../lib/telemetry/index.js'
import type { LogSettings } from './types.js'

/** The log and the PID file of `muster template`, both of which a reload can change. */
export class ProcessFiles {
  readonly #printError: (text: string) => void
  readonly #hub: LogHub
  #logFile: { readonly options: LogSettings['file']; readonly file: LogFile } | undefined
  #pidFile = ''

  constructor(printError: (text: string) => void) {
    const stream = new Writable({
      write: (chunk: Buffer, _, done) => {
        printError(chunk.toString())
        this.#logFile?.file.write(chunk.toString())
        done()
      },
    })
    this.#printError = printError
    this.#hub = createLogHub({ level: 'warn', json: false, stream, colors: false, clock: commandClock })
  }

  get log(): Logger {
    return this.#hub.root
  }

  /** @throws the system error if the PID file cannot be written; nothing has changed then */
  update({ level, file }: LogSettings, pidFile: string): void {
    if (pidFile !== '') fs.writeFileSync(pidFile, `${process.pid}\n`)
    if (pidFile !== this.#pidFile && this.#pidFile !== '') fs.rmSync(this.#pidFile, { force: true })
    this.#pidFile = pidFile
    this.#hub.setLevel(level)
    if (isDeepStrictEqual(file, this.#logFile?.options)) return
    this.#logFile?.file.close()
    this.#logFile = undefined
    const report = (message: string): void => {
      this.#printError(`Warning: ${message}\n`)
    }
    try {
      if (file !== undefined) this.#logFile = { options: file, file: new LogFile(file, commandClock, report) }
      this.#logFile?.file.prune()
    } catch (error) {
      report(errorMessage(error))
    }
  }

  async close(): Promise<void> {
    this.update({ level: 'warn', file: undefined }, '')
    await this.#hub.close()
  }
}
