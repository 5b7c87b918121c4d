import fs from 'node:fs'
import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import type { Io } from '../output/io.js'
import type { DeployOptions } from './options.js'

/** @throws MusterError DEPLOY_PROGRAM that names every program which the options need and the PATH lacks */
export function assertInstalled({ isDryRun, copy }: DeployOptions, env: Io['env']): void {
  const remoteShell = env.RSYNC_RSH === undefined ? ['ssh'] : []
  const needed = ['git', ...(isDryRun || copy !== undefined ? [] : ['rsync', ...remoteShell])]
  const directories = (env.PATH ?? '').split(path.delimiter)
  const isInstalled = (program: string): boolean =>
    directories.some(directory => [program, `${program}.exe`].some(name => fs.existsSync(path.join(directory, name))))
  const missing = needed.filter(program => !isInstalled(program))
  if (missing.length === 0) return
  const [verb, pronoun] = missing.length === 1 ? ['is', 'it'] : ['are', 'them']
  throw new MusterError(
    'DEPLOY_PROGRAM',
    `${new Intl.ListFormat('en').format(missing)} ${verb} not installed, or not on the PATH`,
    {
      hint: `install ${pronoun}${missing.includes('git') ? '' : ', or copy the files in another way with -copy'}`,
    },
  )
}
