import type { DeclaredSection } from '../../../model/catalog/declared.js'
import type { CatalogCommand } from '../../api.js'
import { bytes } from '../../fields.js'
import { digestKey, digestsRange } from '../../keys.js'
import type { DigestData, DigestSection } from '../../tables/digests.js'
import { drafted } from '../draft.js'

/** Stores a server's digest of a section if it has changed, and then drops those of servers that are gone. */
export const publishDigest = (section: DigestSection, id: string, digest: string): CatalogCommand<true> =>
  drafted((draft, state) => {
    if ((state.digests.get(section, id)?.digest ?? '') === digest) return true as const
    for (const { server } of state.digests.of(section))
      if (state.members.get(server) === undefined) draft.delete(digestKey(section, server))
    draft.put(digestKey(section, id), bytes({ section, server: id.toLowerCase(), digest } satisfies DigestData))
    return true as const
  })

/** Makes a server count as one that has never declared anything in a section. */
export const withdrawDigest = (section: DeclaredSection, id: string): CatalogCommand<true> =>
  drafted(draft => {
    if (draft.state.digests.get(section, id) !== undefined) draft.delete(digestKey(section, id))
    return true as const
  })

/** Makes a command conflict with any digest of a section that is published before it commits. */
export const unlessDigestsChange =
  <Result>(section: DeclaredSection, command: CatalogCommand<Result>): CatalogCommand<Result> =>
  state => {
    const plan = command(state)
    if ('rejection' in plan) return plan
    return {
      ...plan,
      when: [...plan.when, { test: 'range-unmodified', ...digestsRange(section), since: state.revision }],
    }
  }
