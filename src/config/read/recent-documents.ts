import type { Document } from './syntax/index.js'

/** Diagnostics for conflicting files alternate between them, but never between more than a few. */
const maxKept = 4

/** A small cache of parsed documents, since lookups in one file are mostly consecutive. */
export class RecentDocuments<Holder extends object> {
  #kept: readonly { readonly holder: Holder; readonly document: Document | undefined }[] = []

  /** Returns the cached document of `holder`, or calls `parse`. */
  get(holder: Holder, parse: () => Document | undefined): Document | undefined {
    const known = this.#kept.find(entry => entry.holder === holder)
    if (known !== undefined) return known.document
    const document = parse()
    this.#kept = [{ holder, document }, ...this.#kept.slice(0, maxKept - 1)]
    return document
  }
}
