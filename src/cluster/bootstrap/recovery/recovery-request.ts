// Loads and deletes `raft/peers.json`, with which an operator requests recovery from a loss of quorum, as in Consul.

import { MusterError, errorCode, errorMessage } from '../../../lib/errors.js'
import { raftAddress } from '../../addresses.js'
import type { MemberContext } from '../member-context.js'
import { readSurvivors, type SurvivingServer } from './recovery-file.js'

/** Relative to the data directory. */
const recoveryFolder = 'raft'
const recoveryFile = `${recoveryFolder}/peers.json`

type RecoveryFileDeps = Pick<MemberContext, 'files' | 'self' | 'log'>

/**
 * Returns the surviving servers listed in `raft/peers.json`, or undefined if the file does not exist. Also checks that
 * the agent will be able to delete the file, since the recovery must run only once.
 * @throws MusterError CLUSTER_RECOVERY_FILE
 */
export function loadRecoveryPeers(deps: RecoveryFileDeps): readonly SurvivingServer[] | undefined {
  const { files, self } = deps
  const file = files.path(recoveryFile)
  let text: string | undefined
  try {
    text = files.read(recoveryFile)
  } catch (error) {
    if (errorCode(error) === 'ENOTDIR') return undefined
    throw recoveryFileError(deps, `cannot read ${file}`, error)
  }
  if (text === undefined) return undefined
  const listed = readSurvivors(file, text)
  if (!listed.some(survivor => isSelf(survivor, self))) {
    throw new MusterError(
      'CLUSTER_RECOVERY_FILE',
      `${file} does not list this server: ${raftAddress(self)}, id ${self.id}`,
      { hint: 'list every surviving server, or delete the file' },
    )
  }
  try {
    ensureDeletable(deps, text)
  } catch (error) {
    throw recoveryFileError(
      deps,
      `the recovery was not started, because the agent could not delete ${file} afterward`,
      error,
    )
  }
  return listed
}

export const deleteRecoveryFile = ({ files }: Pick<MemberContext, 'files'>): void => {
  files.remove(recoveryFile)
}

export const isSelf = ({ id, address }: SurvivingServer, self: MemberContext['self']): boolean =>
  id === self.id || address === raftAddress(self)

/** Rewrites the file, which needs the same permissions as deleting it. */
function ensureDeletable({ files, log }: RecoveryFileDeps, text: string): void {
  try {
    files.replace(recoveryFile, text)
  } catch (error) {
    if (errorCode(error) !== 'EACCES' && errorCode(error) !== 'EPERM') throw error
    // The owner of the data directory may rename a subdirectory that root created.
    const directory = files.moveAside(recoveryFolder, `${recoveryFolder}.replaced`)
    files.replace(recoveryFile, text)
    log.info('copied raft/peers.json and moved its directory aside, because the agent cannot write to it', {
      directory,
    })
  }
}

const recoveryFileError = ({ files }: RecoveryFileDeps, message: string, cause: unknown): MusterError =>
  new MusterError('CLUSTER_RECOVERY_FILE', `${message}: ${errorMessage(cause)}`, {
    hint: `it must be a regular file on a writable disk that belongs to the agent's user: run "chown -R --reference=${files.path('')} ${files.path(recoveryFolder)}", or delete the file`,
    cause,
  })
