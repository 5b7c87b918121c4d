/* The file name of a scheduled snapshot, such as `2026-03-01T031200Z_server1_CLUSTER-ID_17.snap`. */

export interface SnapshotName {
  /** Unix milliseconds. The name has whole seconds. */
  readonly time: number
  /** The server that saved it, as {@link nodeLabel} spells it. */
  readonly node: string
  readonly clusterId: string
  /** Orders the snapshots of one server and cluster. The time may jump, and an index go back after a restore. */
  readonly sequence: number
}

/** Makes a node name safe for a file name on every platform. */
export const nodeLabel = (nodeName: string): string => nodeName.replaceAll(/[^\w.-]/g, '-').slice(0, 160)

export function formatSnapshotName({ time, node, clusterId, sequence }: SnapshotName): string {
  const stamp = new Date(time).toISOString().replaceAll(/:|\.\d+/g, '')
  return `${stamp}_${node}_${clusterId}_${sequence}.snap`
}

const pattern = /^(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d)Z_([\w.-]+)_([\da-f-]{36})_(\d{1,15})\.snap$/

/** Returns undefined for any other file. */
export function parseSnapshotName(name: string): SnapshotName | undefined {
  const [, dateAndHour = '', minute = '', second = '', node = '', clusterId = '', sequence] = pattern.exec(name) ?? []
  const time = sequence === undefined ? Number.NaN : Date.parse(`${dateAndHour}:${minute}:${second}Z`)
  return Number.isNaN(time) ? undefined : { time, node, clusterId, sequence: Number(sequence) }
}
