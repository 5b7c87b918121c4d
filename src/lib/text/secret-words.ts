// The names that mark a value as a secret. docs/reference/masking.md states the same rule for users.

/** Regular expression source for the names of keys and fields that hold secrets. Match it case-insensitively. */
export const secretWords = 'token|secret|passw|encrypt|credential|authorization|cookie|private.?key|api.?key'

/** The same for the keys and arguments of an auto-join entry. */
export const lookupSecretWords = `${secretWords}|access.?key`

/**
 * The same for the end of a name that another program defines, such as a URL parameter or a header. It does not apply
 * to muster's config keys and log fields, where `key` names a KV key.
 */
export const secretName = String.raw`(?:(?:${lookupSecretWords})[\w-]{0,32}(?<!file|path|ttl)|(?<![a-z])(?:(?:auth|app|client|licen[cs]e|subscription)?key|pass|pwd|auth|sig|signature|jwt))`

/** Regular expression source for the value of a URL parameter, also if it was pasted after a space or in quotes. */
export const parameterValue = String.raw`(?:(?:[ \u00a0]|\\?["'])(?=[\w$]))?([^&\s"']+)`

const endsInSecretName = new RegExp(`${secretName}$`, 'i')
const publicHeader = /^(?:accept(?:-\w+)?|cache-control|connection|content-type|host|user-agent|x-forwarded-\w+)$/i

export const isSecretName = (name: string): boolean => endsInSecretName.test(name)

/** A header that a check or a watch sends is a secret unless it is known to be public. */
export const isSecretRequestHeader = (name: string): boolean => isSecretName(name) || !publicHeader.test(name)
