/** Resolves policy or role IDs to their current names, omitting deleted ones. */
export const linksOf = (
  ids: readonly string[],
  table: { get(id: string): { readonly id: string; readonly name: string } | undefined },
): readonly { readonly id: string; readonly name: string }[] =>
  ids.flatMap(id => {
    const found = table.get(id)
    return found === undefined ? [] : [{ id: found.id, name: found.name }]
  })
