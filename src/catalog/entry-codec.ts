import { fieldsOf, objectsOf } from '../lib/data/plain-data.js'
import { entryCodec, readRemote } from './fields.js'
import { storedCheckFields } from '../model/catalog/check-fields.js'
import { nodeFields } from '../model/catalog/node-fields.js'
import { serviceFields } from '../model/catalog/service-fields.js'
import type { Instance } from './types.js'

export const { encode: encodeNode, decode: decodeNode } = entryCodec(nodeFields)
export const { encode: encodeService, decode: decodeService } = entryCodec(serviceFields)
export const { encode: encodeCheck, decode: decodeCheck } = entryCodec(storedCheckFields)

/** Decodes instances from another datacenter, with its revisions. Ignores unknown fields. */
export const readInstances = (value: unknown): readonly Instance[] =>
  objectsOf(value).map(({ node, service, checks }) => ({
    node: readRemote(nodeFields, fieldsOf(node)),
    service: readRemote(serviceFields, fieldsOf(service)),
    checks: objectsOf(checks).map(check => readRemote(storedCheckFields, check)),
  }))
