/** Whether a server of 0.2.0 or earlier has received a forwarded request for a route that it does not have. */
export const isUnknownToOlderServer = ({ status, body }: { readonly status: number; readonly body: string }): boolean =>
  status === 403 && body.trim() === 'this request cannot be forwarded between agents'
