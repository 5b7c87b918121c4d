import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'

/** Release 4b75d01 recorded in this file, instead of `role.json`, that `join` had made the agent a client agent. */
export const legacyClientFile = 'client.json'

/**
 * Converts the content of {@link legacyClientFile} to a role. The file's presence decides, so damaged content only
 * loses the addresses. The file stays in place, which lets 4b75d01 start on the directory again.
 */
export const legacyClientRole = (content: string): { readonly role: 'client'; readonly joined: unknown } => ({
  role: 'client',
  joined: fieldsOf(tryParseJson(content)).joined,
})
