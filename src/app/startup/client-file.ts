/** Release 4b75d01 recorded in this file, instead of `role.json`, that `join` had made the agent a client agent. */
export const legacyClientFile = 'client.json'

/**
 * Converts the content of {@link legacyClientFile} to a role. The file's presence decides, so damaged content only
 * loses the addresses. The file stays in place, which lets 4b75d01 start on the directory again.
 */
export function legacyClientRole(content: string): { readonly role: 'client'; readonly joined: unknown } {
  try {
    return { role: 'client', joined: (JSON.parse(content) as { joined?: unknown }).joined }
  } catch {
    return { role: 'client', joined: [] }
  }
}
