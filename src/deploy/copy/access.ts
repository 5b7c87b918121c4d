import fs from 'node:fs'
import path from 'node:path'
import { MusterError } from '../../lib/errors.js'

export type Environment = Readonly<Record<string, string | undefined>>

/** How a deployment reaches the machines. */
export interface Access {
  /** The parent of `common` and `hosts` on the machines. */
  readonly target: string
  /** '' leaves it to ssh_config. */
  readonly user: string
  readonly sudo: boolean
  /** The command of `-copy`. */
  readonly copy: string | undefined
  /** The command of `-restart-command`. */
  readonly restartCommand: string | undefined
}

/** rsync and ssh pass these on as parts of their own arguments, and of a command for the remote shell. */
export const isPlainName = (text: string): boolean => /^\w[\w.-]*$/.test(text)

/** @throws MusterError USAGE for a user or a target that is not plain; DEPLOY_PROGRAM if a program is missing */
export function assertUsable(access: Access, env: Environment): void {
  const error = accessError(access, access.copy === undefined)
  if (error !== undefined) throw error
  if (access.copy !== undefined) return
  const needed = env.RSYNC_RSH?.trim() ? ['rsync'] : ['rsync', 'ssh']
  const missing = needed.filter(program => !isInstalled(program, env))
  if (missing.length === 0) return
  const [verb, pronoun] = missing.length === 1 ? ['is', 'it'] : ['are', 'them']
  throw new MusterError('DEPLOY_PROGRAM', `${missing.join(' and ')} ${verb} not installed, or not on the PATH`, {
    hint: `install ${pronoun}, or copy the files in another way with -copy`,
  })
}

/** The user and the target may come from a commit. A command of the user gets them only as variables. */
export function accessError({ user, target, copy }: Access, usesSsh: boolean): MusterError | undefined {
  if (usesSsh && user !== '' && !isPlainName(user))
    return new MusterError('USAGE', `the user ${JSON.stringify(user)} is no user name`, {
      hint: 'use letters, digits, "_", "." and "-"',
    })
  if ((copy === undefined ? /^\/[\w./+-]+$/ : /^(?:[a-z]:)?[/\\]./i).test(target)) return undefined
  return new MusterError('USAGE', `the target ${JSON.stringify(target)} is not a plain absolute path`, {
    hint: 'write the parent directory of common and hosts on the machines, such as /etc/muster-deploy',
  })
}

const isInstalled = (program: string, env: Environment): boolean =>
  (env.PATH ?? '')
    .split(path.delimiter)
    .some(directory => [program, `${program}.exe`].some(name => fs.existsSync(path.join(directory, name))))
