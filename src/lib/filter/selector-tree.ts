/**
 * The type of a field for filtering. A missing field counts as empty: '', 0, false or no elements. `structs` is a list
 * of objects; a comparison on it holds if it holds for any element.
 */
export type SelectorField =
  | 'string'
  | 'number'
  /** A number that has this value if it is missing. */
  | { readonly numberOr: number }
  | 'boolean'
  | 'strings'
  | { readonly map: SelectorField }
  | { readonly struct: SelectorTree }
  | { readonly structs: SelectorTree }

/** An item's fields by selector name, which is the JSON field name. */
export type SelectorTree = Readonly<Record<string, SelectorField>>
