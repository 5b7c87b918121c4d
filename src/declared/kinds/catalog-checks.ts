import type { DeclaredKind, DeclaredLoad, KindDeps } from '../kind.js'

/**
 * `external_nodes`. This setting declares no objects. The servers compare it all the same, because a new leader that
 * lacks it would silently stop running checks.
 */
export class CatalogChecksSetting implements DeclaredKind {
  readonly section = 'external_nodes'
  readonly noun = 'a check'
  readonly resource = 'node'
  readonly effectOfConflict = 'the checks from the catalog run only while the leader is a server that enables them'
  readonly #onChange: () => void
  #digest = ''

  constructor({ onChange }: KindDeps) {
    this.#onChange = onChange
  }

  update({ settings }: DeclaredLoad): void {
    const digest = settings.externalNodes.runCatalogChecks ? 'on' : ''
    if (digest === this.#digest) return
    this.#digest = digest
    this.#onChange()
  }

  digest(): string {
    return this.#digest
  }

  entries(): readonly [] {
    return []
  }

  difference(): readonly [] {
    return []
  }

  topics(): readonly [] {
    return []
  }
}
