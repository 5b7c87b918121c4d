// A response of the HTTP API has no error code, because its body is Consul's to the byte. These read the body.

/** Whether the error text of a response means that the token does not exist. */
export const meansUnknownToken = (text: string): boolean => text.includes('ACL not found')

/** Whether ACLs have rejected a request, as opposed to a proxy or another rule that responds with 403. */
export const isAclRejection = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 403 && /^(?:Permission denied|ACL not found)/.test(body)

/** Whether the error text of a write means that the session which it names has ended. */
export const meansEndedSession = (text: string): boolean => text.includes('invalid session')
