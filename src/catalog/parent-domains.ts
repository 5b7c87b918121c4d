/** Returns `example.com` and `com` for `web1.example.com`; none for a name too long for DNS. */
export const parentDomains = (name: string): readonly string[] =>
  name.length > 253 ? [] : [...name.matchAll(/\./g)].map(({ index }) => name.slice(index + 1).toLowerCase())
