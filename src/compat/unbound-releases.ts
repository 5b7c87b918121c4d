/** Whether an agent's version is 0.3.0 or earlier, which ignores the node that a token is bound to. */
export const predatesBoundTokens = (build: string): boolean => /^0\.[0-3]\./.test(build)

/** Whether a server of such a version has rejected a token because it names a node. */
export const rejectsBoundNode = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 400 && body.includes('unknown field "BoundNode"')
