// A response of the HTTP API has no error code, because its body is Consul's to the byte. Decisions that depend
// on the text of an error, whether from muster or from Consul, belong here.

/** Whether the error text of a response means that the token does not exist. */
export const meansUnknownToken = (text: string): boolean => text.includes('ACL not found')

/** Whether ACLs have rejected a request, as opposed to a proxy or another rule that responds with 403. */
export const isAclRejection = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 403 && /^(?:Permission denied|ACL not found)/.test(body)

/** Whether the error text of a write means that the session which it names has ended. */
export const meansEndedSession = (text: string): boolean => text.includes('invalid session')

export const meansPermissionDenied = (text: string): boolean => text.includes('Permission denied')
export const meansNameTaken = (text: string): boolean => text.includes('already exists')
export const meansInvalidKeyName = (text: string): boolean => /invalid key name/i.test(text)

/** Finds `session_ttl_min` in the error for a TTL that is too short. A token may be unable to read that setting. */
export const minimumTtlIn = (text: string): string | undefined =>
  /Invalid Session TTL '\d+', must be between \[([\w.]+)=/.exec(text)?.[1]

/** Whether the hint of a denial is about a request that had no token. */
export const meansNoToken = (hint: string): boolean => hint.startsWith('a request without a token')

/** Returns the rule on a session or key that the hint of a denial suggests. */
export const lockRuleIn = (hint: string): string | undefined =>
  /\b(?:session|key) "(?:[^"\\]|\\.)*" \{ policy = "(?:read|write)" \}/.exec(hint)?.[0]

/** Whether force-leave has failed because Consul has no such member. */
export const meansUnknownMember = (text: string): boolean => text.includes('No node found')

// The errors of a transaction.
export const meansStaleIndex = (text: string): boolean => text.endsWith('index is stale')
export const meansMissingEntry = (text: string): boolean => text.endsWith("doesn't exist")
export const meansInvalidKeyInTransaction = (text: string): boolean => text.includes('Invalid key in transaction')
