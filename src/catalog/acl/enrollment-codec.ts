import type { JoinScope } from '../../model/acl/join-scope.js'
import { FieldTable, required, fieldTable, optional, type DataOf } from '../../model/catalog/field-table.js'
import { entryCodec } from '../fields.js'
import type { Revisions } from '../types.js'

/** Lets machines enroll. Times are in Unix milliseconds. */
export interface JoinTokenData extends JoinScope {
  readonly id: string
  /** Of its secret. Lookups use it, so their duration reveals nothing about a secret. */
  readonly hash: string
  /** The public key of the servers' CA in its string. It is valid while that CA's encryption key is the primary one. */
  readonly ca: string
  readonly description: string
  readonly server: boolean
  readonly used: number
  /** Later than every `removeTime` at its creation, whatever the servers' clocks say. */
  readonly createTime: number
}

/** A machine that has enrolled, or one that was removed. */
const enrollmentFields = fieldTable({
  node: required('string'),
  nodeId: required('string'),
  server: required('boolean'),
  ephemeral: required('boolean'),
  /** The hash of the join token that it used; '' for a removed machine that never enrolled. */
  joinToken: required('string'),
  /** The accessor IDs of its tokens. */
  tokens: required('strings'),
  /** Set once it is removed. No earlier than the `createTime` of any join token that existed then. */
  removeTime: optional('number'),
})

export type EnrollmentData = DataOf<typeof enrollmentFields>

/** The `node` of a removed machine whose name another machine has taken. */
export const namelessRemoval = (nodeId: string): string => `removed:${nodeId}`

export interface JoinToken extends JoinTokenData, Revisions {}
export interface Enrollment extends EnrollmentData, Revisions {}

export const { encode: encodeJoinToken, decode: decodeJoinToken } = entryCodec(
  new FieldTable<JoinTokenData>({
    id: required('string'),
    hash: required('string'),
    ca: required('string'),
    description: required('string'),
    server: required('boolean'),
    node: required('string'),
    nodePrefix: required('string'),
    services: required('strings'),
    ephemeral: required('boolean'),
    uses: required('number'),
    used: required('number'),
    createTime: required('number'),
    expirationTime: { shape: 'number' },
  }),
)

export const { encode: encodeEnrollment, decode: decodeEnrollment } = entryCodec(enrollmentFields)
