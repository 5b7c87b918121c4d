/** Required and optional parameters of each watch type, in addition to the common ones. */
export const watchTypes: Readonly<
  Record<string, { readonly required: readonly string[]; readonly optional: readonly string[] }>
> = {
  key: { required: ['key'], optional: ['stale'] },
  keyprefix: { required: ['prefix'], optional: ['stale'] },
  services: { required: [], optional: ['filter', 'stale'] },
  nodes: { required: [], optional: ['filter', 'stale'] },
  service: { required: ['service'], optional: ['tag', 'passingonly', 'filter', 'stale'] },
  checks: { required: [], optional: ['service', 'state', 'filter', 'stale'] },
  event: { required: [], optional: ['name'] },
  agent_service: { required: ['service_id'], optional: ['stale'] },
}
/** Parameters of all watch types. */
const common = new Set(['type', 'datacenter', 'token', 'handler_type', 'args', 'handler', 'http_handler_config'])

/** Returns the keys that do not apply to this watch type. */
export function inapplicableKeys(type: string, keys: readonly string[]): readonly string[] {
  const rules = watchTypes[type]
  return rules === undefined
    ? []
    : keys.filter(key => !common.has(key) && !rules.required.includes(key) && !rules.optional.includes(key))
}
