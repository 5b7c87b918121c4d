/** Whether an application has registered the service with muster's Node.js client, which sets this metadata key. */
export const isFromClientLibrary = ({ meta }: { readonly meta: Readonly<Record<string, string>> }): boolean =>
  'muster-registration' in meta
