/** Reads a setting by service. Matches the exact name, then the longest `prefix*`. `*` alone matches every name. */
export function byService<Value>(
  configured: Readonly<Record<string, Value>>,
  unset: Value,
): (service: string) => Value {
  const exact = new Map<string, Value>()
  const prefixes: { prefix: string; value: Value }[] = []
  for (const [key, value] of Object.entries(configured)) {
    if (key.endsWith('*')) prefixes.push({ prefix: key.slice(0, -1), value })
    else exact.set(key, value)
  }
  if (exact.size + prefixes.length === 0) return () => unset
  prefixes.sort((a, b) => b.prefix.length - a.prefix.length)
  return service => exact.get(service) ?? prefixes.find(({ prefix }) => service.startsWith(prefix))?.value ?? unset
}
