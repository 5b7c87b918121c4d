import type { TxnResult } from '../../catalog/index.js'
import { checkJson, nodeJson, nodeServiceJson, nullIfEmpty } from './catalog-json.js'
import { kvJson } from './kv-json.js'

/** Serializes one transaction result. Unlike elsewhere, an empty tag list is null. */
export function resultJson(result: TxnResult, datacenter: string): string {
  switch (result.kind) {
    case 'kv':
      return `{"KV":${kvJson(result.entry, result.withValue)}}`
    case 'node':
      return JSON.stringify({ Node: nodeJson(result.entry, datacenter) })
    case 'service':
      return JSON.stringify({ Service: { ...nodeServiceJson(result.entry), Tags: nullIfEmpty(result.entry.tags) } })
    case 'check':
      return JSON.stringify({
        Check: { ...checkJson(result.entry), ServiceTags: nullIfEmpty(result.entry.serviceTags) },
      })
  }
}
