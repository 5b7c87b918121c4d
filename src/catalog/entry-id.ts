/** Returns the ID of a service or check in a request, defaulting to its name. */
export const entryId = ({ id = '', name = '' }: { readonly id?: string; readonly name?: string }): string =>
  id === '' ? name : id
