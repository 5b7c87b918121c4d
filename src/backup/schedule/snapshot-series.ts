import fs from 'node:fs/promises'
import path from 'node:path'
import { errorCode } from '../../lib/errors.js'
import { withoutTemporarySuffix } from '../../lib/fs/durable-files.js'
import { recordedSync } from '../../lib/fs/failed-writes.js'
import { ensureFolder } from '../../lib/fs/folder.js'
import { formatSnapshotName, nodeLabel, parseSnapshotName, type SnapshotName } from '../../model/snapshot-name.js'

interface SnapshotFile extends SnapshotName {
  readonly path: string
  readonly isTemporary: boolean
}

/**
 * The snapshots of one cluster that one server has saved in a directory. It touches no other file, so servers can share
 * the directory. Methods reject with the system error.
 */
export class SnapshotSeries {
  readonly directory: string
  readonly clusterId: string
  readonly #node: string

  constructor(directory: string, clusterId: string, nodeName: string) {
    this.directory = directory
    this.clusterId = clusterId
    this.#node = nodeLabel(nodeName)
  }

  /** Creates a missing directory, removes what an interrupted write has left, and returns the last snapshot. */
  async prepare(): Promise<SnapshotName | undefined> {
    const files = await this.#list().catch((error: unknown) => {
      if (errorCode(error) !== 'ENOENT') throw error
      recordedSync(this.directory, () => {
        ensureFolder(this.directory, 0o700)
      })
      return []
    })
    for (const file of files) if (file.isTemporary) await fs.rm(file.path, { force: true })
    await fs.access(this.directory, fs.constants.W_OK)
    return files.find(({ isTemporary }) => !isTemporary)
  }

  pathOf({ time, sequence }: Pick<SnapshotName, 'time' | 'sequence'>): string {
    const name = formatSnapshotName({ time, node: this.#node, clusterId: this.clusterId, sequence })
    return path.join(this.directory, name)
  }

  /** Deletes all but the last `retain` snapshots. */
  async rotate(retain: number): Promise<void> {
    const snapshots = (await this.#list()).filter(({ isTemporary }) => !isTemporary)
    for (const file of snapshots.slice(retain)) await fs.rm(file.path, { force: true })
  }

  /** The last comes first. */
  async #list(): Promise<readonly SnapshotFile[]> {
    const files: SnapshotFile[] = []
    for (const entry of await fs.readdir(this.directory, { withFileTypes: true })) {
      const finalName = withoutTemporarySuffix(entry.name)
      const name = entry.isFile() ? parseSnapshotName(finalName) : undefined
      if (name?.clusterId === this.clusterId && name.node === this.#node)
        files.push({ ...name, path: path.join(this.directory, entry.name), isTemporary: finalName !== entry.name })
    }
    return files.sort((a, b) => b.sequence - a.sequence)
  }
}
