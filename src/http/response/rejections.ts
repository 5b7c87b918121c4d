import { AccessDenied } from '../../policy/index.js'
import type { AclObjectKind, ConsulVersion, Rejection } from '../../consul-version.js'
import { MusterError } from '../../lib/errors.js'
import { json, plainText, type ApiResponse } from './api-response.js'
import type { SerializedBody } from './prepared-body.js'

/*
 * Error responses that depend on the Consul version.
 */

const rejected = (code: string, { status, message }: Rejection): MusterError =>
  new MusterError(code, message, { status })

/** Returns an error's status and body. */
export function rejectionOf(error: MusterError, consul: ConsulVersion, isBootstrapped: () => boolean): Rejection {
  const { status, message, code } = error
  if (error instanceof AccessDenied) return consul.denial(error.disclosed) ?? error
  if (code === 'ACL_NOT_FOUND' && !isBootstrapped() && message === 'ACL not found')
    return { status, message: consul.tokenBeforeBootstrap }
  return { status, message: consul.reworded.get(message) ?? message }
}

/** Rewords the error of a lock by a session whose ID is no UUID, for a version to which that is merely unknown. */
export const lockErrorText = (consul: ConsulVersion, message: string, session: string): string =>
  consul.validatesSessionIds
    ? message
    : message.replace(
        /^(raft apply failed: )?failed session lookup: .*/s,
        (_, prefix = '') => `${String(prefix)}invalid session ${JSON.stringify(session)}`,
      )

/** @throws MusterError if the agent has no such entry and the version rejects that */
export function rejectUnknownEntry(
  consul: ConsulVersion,
  kind: Parameters<ConsulVersion['unknownEntry']>[0],
  id: string,
  entries: { has(id: string): boolean },
): void {
  const rejection = entries.has(id) ? undefined : consul.unknownEntry(kind, id)
  if (rejection !== undefined) throw rejected('AGENT_UNKNOWN_ENTRY', rejection)
}

/**
 * Returns the 404 content for a read of an ACL object that does not exist.
 * @throws MusterError ACL_NOT_FOUND if the version has another status for it
 */
export function absentObject(consul: ConsulVersion, kind: AclObjectKind): SerializedBody {
  const rejection = consul.readNotFound(kind)
  const { status, message } = rejection
  if (status !== 404) throw rejected('ACL_NOT_FOUND', rejection)
  return { status, type: message === '' ? '' : plainText, bytes: Buffer.from(message) }
}

/** @throws MusterError if the object did not exist and the version rejects that */
export function deletedObject(consul: ConsulVersion, kind: AclObjectKind, existed: boolean): ApiResponse {
  const rejection = existed ? undefined : consul.deleteNotFound(kind)
  if (rejection !== undefined) throw rejected('ACL_ABSENT', rejection)
  return json(true)
}
