/**
 * Operators must be able to inspect and repair an overloaded cluster, agents to resolve tokens, and lock holders to
 * renew their sessions.
 */
const essentialPaths = /^\/v1\/(?:status|operator|session\/renew|internal\/acl\/(?:copies|rights))(?:[/?]|$)/

/** Whether a request is never deferred, delayed or rejected because of load. */
export const isEssential = (pathOrTarget: string): boolean => essentialPaths.test(pathOrTarget)
