import { FieldTable, required } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'

/** The way back to the state that a restore replaces. */
export interface Undo {
  /** The file with that state, on the server that runs the restore. */
  readonly file: string
  readonly command: string
}

/** The record of the restores since the last one that has succeeded. */
export interface IncompleteRestore extends Partial<Undo> {
  /** The node name of the server that ran the first of them. The way back is that of the first, too. */
  readonly server: string
  /** The lease of its lock. */
  readonly lease: string
  /** Whether the ACLs may be a mix, so that the next restore must replace them. */
  readonly replacesAcls: boolean
  /** The ID of the last snapshot, if another cluster has saved it. */
  readonly foreignSnapshot?: string | undefined
}

export const { encode: encodeIncompleteRestore, decode: decodeIncompleteRestore } = entryCodec(
  new FieldTable<IncompleteRestore>({
    server: required('string'),
    lease: required('string'),
    file: { shape: 'string' },
    command: { shape: 'string' },
    replacesAcls: required('boolean'),
    foreignSnapshot: { shape: 'string' },
  }),
)

export const remedyOfIncomplete = ({ server, command }: IncompleteRestore): string =>
  command === undefined
    ? 'repeat the restore'
    : `repeat the restore, or go back to the state before it with "${command}" on ${server}`
