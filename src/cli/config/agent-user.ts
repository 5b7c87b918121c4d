import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Diagnostic, Settings, Validation } from '../../config/index.js'
import { errorCode, MusterError, unlessThrows } from '../../lib/errors.js'
import { stringFlag, type FlagSpec } from '../../lib/process/flags.js'
import { assertSupported, platform } from '../../lib/platform/index.js'

/** The configuration directory and the user of the packages. */
export const packaged = { configDir: platform.locations.configDir, user: platform.locations.serviceUser } as const

export const userFlag: FlagSpec = stringFlag(
  'user',
  'NAME',
  'report files that this user cannot read; needs root (default: muster, or _muster on macOS, for /etc/muster; otherwise the owner of data_dir)',
)

interface AgentFiles extends Pick<Validation, 'files' | 'templates' | 'keySources' | 'settings'> {
  /** The paths on the command line. */
  readonly paths: readonly string[]
}

/**
 * Reports the files that the agent's user cannot read, although root can. They are errors if the user is known, and
 * warnings if it is only the owner of `data_dir`, since the files may be a copy that no agent reads.
 * @throws MusterError USAGE if files cannot be checked as `requestedUser`
 */
export function unreadableByAgent(
  { paths, files, templates, keySources = [], settings }: AgentFiles,
  requestedUser: string | undefined,
): Diagnostic[] {
  if (requestedUser !== undefined) assertSupported('file-owner', '-user', 'run this command as that user')
  const isPackaged = paths.some(one => `${path.resolve(one)}/`.startsWith(`${packaged.configDir}/`))
  const knownUser = requestedUser ?? (isPackaged ? packaged.user : undefined)
  const user = knownUser ?? ownerOf(settings?.dataDir ?? '')
  const sources = [...templates.map(({ definition }) => definition.source), ...keySources]
  const all = [...new Set([...paths, ...files, ...sources, ...(settings === undefined ? [] : tlsFilesOf(settings))])]
  const checked = user === undefined ? undefined : asUser(user, () => all.filter(isDenied))
  if (checked === undefined && requestedUser !== undefined)
    throw new MusterError('USAGE', `-user: cannot check files as "${requestedUser}"`, {
      hint: 'run this command as root, with the name of an existing user',
    })
  return (checked?.result ?? []).map(file => ({
    severity: knownUser === undefined ? 'warning' : 'error',
    code: 'unreadable',
    at: { file, line: 1, column: 1 },
    message: `the agent's user "${checked?.name}" cannot read ${file}`,
    hint: `make it and its directories readable, for example with "chmod g+rX FILE", and "chgrp ${checked?.gid} FILE" if it has another group`,
  }))
}

const tlsFilesOf = ({ tls, etcd, mirror }: Settings): readonly string[] => [
  mirror.caFile,
  ...[tls.https, tls.internalRpc, etcd].flatMap(one => [one.caFile, one.certFile, one.keyFile]),
]

const ownerOf = (dataDir: string): number | undefined => unlessThrows(() => fs.statSync(dataDir).uid)

function isDenied(file: string): boolean {
  try {
    fs.closeSync(fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK))
    return false
  } catch (error) {
    return errorCode(error) === 'EACCES'
  }
}

/** Node.js documents `initgroups`, but its type declarations lack it. */
type ProcessWithGroups = NodeJS.Process & { initgroups?: (user: string, extraGroup: number) => void }

/**
 * Runs a function with the effective IDs and groups of a user, so that the kernel applies modes and ACLs. Returns
 * undefined if the user does not exist, or if this process may not change its IDs.
 */
function asUser<Result>(
  user: string | number,
  run: () => Result,
): { readonly name: string; readonly gid: number; readonly result: Result } | undefined {
  if (process.geteuid?.() !== 0) return undefined
  const originalGid = process.getegid?.() ?? 0
  const originalGroups = process.getgroups?.() ?? []
  let hasGroups = false
  try {
    process.seteuid?.(user)
    const { username: name, uid, gid } = os.userInfo()
    process.seteuid?.(0)
    ;(process as ProcessWithGroups).initgroups?.(name, gid)
    hasGroups = true
    process.setegid?.(gid)
    process.seteuid?.(uid)
    return { name, gid, result: run() }
  } catch {
    return undefined
  } finally {
    process.seteuid?.(0)
    process.setegid?.(originalGid)
    if (hasGroups) process.setgroups?.(originalGroups)
  }
}
