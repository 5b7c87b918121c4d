import type { LastGoodStore, TemplateDefinition } from '../../config/index.js'

/** Includes the delimiters, because with other ones an old text would be copied to the destination as it is. */
const keyOf = ({ destination, source, leftDelimiter, rightDelimiter }: TemplateDefinition): string =>
  JSON.stringify([destination, source, leftDelimiter, rightDelimiter])

/** The last text of each template that compiled, as a byte string. It outlives a change to the declaration. */
export class LastGoodSources {
  readonly #store: LastGoodStore | undefined
  readonly #texts: Map<string, string>

  /** @param store persists the texts of source files */
  constructor(store: LastGoodStore | undefined) {
    this.#store = store
    this.#texts = new Map(store?.all().map(({ path, text }) => [path, text]))
  }

  get(definition: TemplateDefinition): string | undefined {
    return this.#texts.get(keyOf(definition))
  }

  set(definition: TemplateDefinition, bytes: string): void {
    const key = keyOf(definition)
    this.#texts.set(key, bytes)
    // Inline contents may hold expanded secrets, which are never persisted.
    if (definition.source !== '') this.#store?.set(key, bytes)
  }

  /** Deletes the texts of all other templates. */
  retainOnly(definitions: readonly TemplateDefinition[]): void {
    const retained = new Set(definitions.map(keyOf))
    for (const key of this.#texts.keys()) {
      if (retained.has(key)) continue
      this.#texts.delete(key)
      this.#store?.set(key, undefined)
    }
  }
}
