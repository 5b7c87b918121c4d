/** Whether a server of 0.3.0 or earlier has rejected a token because it names a node. */
export const rejectsBoundNode = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 400 && body.includes('unknown field "BoundNode"')
