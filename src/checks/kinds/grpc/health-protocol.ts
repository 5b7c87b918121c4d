import { Reader, Writer } from '../../../lib/data/protobuf.js'

/*
 * The two messages of grpc.health.v1: `HealthCheckRequest { string service = 1 }` and
 * `HealthCheckResponse { ServingStatus status = 1 }`.
 */

export function encodeHealthRequest(service: string): Buffer {
  const writer = new Writer()
  writer.text(1, service)
  return writer.finish()
}

/** Protobuf tag of the response status: field 1, varint. */
const statusTag = 0x08

/**
 * Decodes the status of a response. Absent means 0 (UNKNOWN), as in protobuf.
 * @throws MalformedMessage
 */
export function decodeServingStatus(bytes: Buffer): number {
  const reader = new Reader(bytes)
  let status = 0
  while (reader.more) {
    const tag = reader.tag()
    if (tag === statusTag) status = reader.integer()
    else reader.skip(tag)
  }
  return status
}

/** Returns the enum name, such as `NOT_SERVING` for 2. */
export const servingStatusName = (status: number): string =>
  ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'][status] ?? `status ${status}`
