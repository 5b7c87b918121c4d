import { randomBytes } from 'node:crypto'
import { rm } from 'node:fs/promises'
import path from 'node:path'
import { errorMessage } from '../../lib/errors.js'
import { replacePrivateFile } from '../../lib/fs/durable-files.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { localCredentialFileName } from '../../model/acl/local-credential.js'

/** The local credential of this run. A file that an earlier run left, or a copy in a machine image, is worthless. */
export class LocalCredentialFile {
  readonly secret = randomBytes(32).toString('hex')
  readonly path: string
  readonly #log: Logger
  #writing: Promise<void> | undefined
  #hasFailed = false

  constructor(dataDir: string, log: Logger) {
    this.path = path.resolve(dataDir, localCredentialFileName)
    this.#log = log
  }

  /** Writes the file unless it is current. Never rejects: the agent serves without it. */
  async write(): Promise<void> {
    if (this.#isCurrent()) return
    this.#writing ??= replacePrivateFile(this.path, `${this.secret}\n`)
      .catch((error: unknown) => {
        if (!this.#hasFailed)
          this.#log.warn('cannot write the local credential, so commands need a token', { error: errorMessage(error) })
        this.#hasFailed = true
      })
      .finally(() => (this.#writing = undefined))
    await this.#writing
  }

  async remove(): Promise<void> {
    await this.#writing
    if (this.#isCurrent()) await rm(this.path, { force: true })
  }

  #isCurrent(): boolean {
    return tryReadFile(this.path)?.trim() === this.secret
  }
}
