import fs from 'node:fs'
import path from 'node:path'
import type { RecordStore } from '../template/index.js'
import { errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { renameOverSync } from '../../lib/fs/rename-over.js'

const hiddenFile = (destination: string, extension: string): string =>
  path.join(path.dirname(destination), `.${path.basename(destination)}.${extension}`)

export const baselineFile = (destination: string): string => hiddenFile(destination, 'muster-acl')

/** Exclusive creation does not follow a link that another user has planted. */
function replace(file: string, text: string): void {
  const staged = `${file}-new`
  fs.rmSync(staged, { force: true })
  fs.writeFileSync(staged, text, { flag: 'wx', mode: 0o600, flush: true })
  renameOverSync(staged, file)
}

/** @param usesAcls without ACLs, no file is left next to the destination */
export function baselineFiles(usesAcls: () => boolean, log: Logger): RecordStore {
  const files = recordFiles(baselineFile, details => {
    log.warn('cannot use the record of ACL filtering; a restart accepts filtered results', details)
  })
  return {
    ...files,
    set(destination, text) {
      files.set(destination, usesAcls() ? text : undefined)
    },
  }
}

export const failoverFiles = (log: Logger): RecordStore =>
  recordFiles(
    destination => hiddenFile(destination, 'muster-failover'),
    details => {
      log.warn(
        'cannot use the record of failovers; a restart drops the instances of a datacenter that is down',
        details,
      )
    },
  )

/** Stores each record next to its destination, since `muster template` has no data directory. */
function recordFiles(
  fileOf: (destination: string) => string,
  onError: (details: { file: string; error: string }) => void,
): RecordStore {
  const stored = new Map<string, string | undefined>()
  const attempt = (destination: string, work: (file: string) => void): void => {
    const file = fileOf(destination)
    try {
      work(file)
    } catch (error) {
      onError({ file, error: errorMessage(error) })
    }
  }
  return {
    get(destination) {
      attempt(destination, file => stored.set(destination, readSmallFile(file)))
      return stored.get(destination)
    },
    set(destination, text) {
      if (text === stored.get(destination)) return
      stored.set(destination, text)
      attempt(destination, file => {
        if (text === undefined) fs.rmSync(file, { force: true })
        else replace(file, text)
      })
    },
  }
}
