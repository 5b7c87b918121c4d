import type { NodeData } from './node-fields.js'
import type { ServiceData } from './service-fields.js'

/** Replaces null maps with empty ones, which mean the same to an agent. */
export const withMaps = <Data extends NodeData | ServiceData>(data: Data): Data => ({
  ...data,
  meta: data.meta ?? {},
  taggedAddresses: data.taggedAddresses ?? {},
})
