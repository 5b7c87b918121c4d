import { setQueryParam, queryParam } from '../route.js'

/** A search box bound to the query parameter `name`. Filters as the user types; `/` focuses it. */
export function Search({ name = 'q', label }: { readonly name?: string; readonly label: string }) {
  return (
    <input
      type="search"
      class="search"
      aria-label={label}
      placeholder={label}
      autocomplete="off"
      spellcheck={false}
      value={queryParam(name)}
      onInput={event => {
        setQueryParam(name, event.currentTarget.value)
      }}
    />
  )
}

/** Whether the strings together contain every word of the search, ignoring case. */
export function matches(search: string, ...found: readonly string[]): boolean {
  const all = found.join(' ').toLowerCase()
  return search
    .toLowerCase()
    .split(/\s+/)
    .every(word => all.includes(word))
}
