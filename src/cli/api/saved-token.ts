/*
 * `muster init` saves the management token for the user who runs it. It is not in a settings file, whose token goes to
 * any address: the CLI sends it only to the same agent, which its local credential identifies.
 */
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { unlessThrows } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { userSettingsDirectory } from '../../lib/process/cli-settings-files.js'
import type { Io } from '../output/io.js'
import type { LocalCredential } from './local-credential.js'

const maxNodeIdBytes = 256

export interface SavedToken extends Pick<LocalCredential, 'target'> {
  readonly token: string
  readonly file: string
}

/** The saved tokens of one user. */
export class SavedTokens {
  readonly #directory: string

  constructor(env: Io['env']) {
    this.#directory = path.join(userSettingsDirectory(ownEnvironment(env)), 'tokens')
  }

  /** If false, there is no need to identify the agent. */
  get exist(): boolean {
    return fs.existsSync(this.#directory)
  }

  read(agent: LocalCredential): SavedToken | undefined {
    const file = this.#fileOf(agent)
    const token = tryReadFile(file)?.trim()
    return token === undefined ? undefined : { token, file, target: agent.target }
  }

  /** Resolves with the file. Rejects with the system error. */
  async write(agent: LocalCredential, token: string): Promise<string> {
    const file = this.#fileOf(agent)
    fs.mkdirSync(this.#directory, { recursive: true, mode: 0o700 })
    const { replaceSecretFile } = await import('../../lib/fs/durable-files.js')
    await replaceSecretFile(file, `${token}\n`)
    return file
  }

  /** Includes the node ID, because an agent whose directory was wiped may be in another cluster. */
  #fileOf({ file }: LocalCredential): string {
    const agent = JSON.stringify([file, readNodeId(path.dirname(file))])
    const digest = process.getBuiltinModule('node:crypto').hash('sha256', agent)
    return path.join(this.#directory, `${digest.slice(0, 16)}.token`)
  }
}

/** The directory may be another user's, so the file may be a pipe or a device. */
function readNodeId(dataDir: string): string | undefined {
  return unlessThrows(() => readSmallFile(path.join(dataDir, 'node-id'), maxNodeIdBytes)?.trim())
}

/** `sudo -E`, and sudo on macOS, leave root with the home of another user, where it must not create directories. */
function ownEnvironment(env: Io['env']): Io['env'] {
  if (process.geteuid?.() !== 0 || env.HOME === undefined) return env
  try {
    return fs.statSync(env.HOME).uid === 0 ? env : { HOME: os.userInfo().homedir }
  } catch {
    return env
  }
}
