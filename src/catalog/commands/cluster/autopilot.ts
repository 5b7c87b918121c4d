import { sameData } from '../../../lib/data/plain-data.js'
import type { CatalogCommand } from '../../api.js'
import { autopilotKey } from '../../keys.js'
import { encodeAutopilot } from '../../members/member-codec.js'
import type { AutopilotConfiguration } from '../../../model/catalog/autopilot.js'
import { drafted } from '../draft.js'

/**
 * Sets the autopilot configuration, writing only if it differs. With `cas`, it must have been last modified at that
 * revision (0 if there is none). Returns false if that check fails.
 */
export const setAutopilot = (configuration: AutopilotConfiguration, cas?: number): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    const existing = state.autopilot.get()
    if (cas !== undefined) {
      if ((existing?.modified ?? 0) !== cas) return false
      draft.requireUnchanged(autopilotKey, existing?.modified)
    }
    if (existing === undefined || !sameData(existing.configuration, configuration))
      draft.put(autopilotKey, encodeAutopilot(configuration))
    return true
  })

/** Sets the initial autopilot configuration unless there is one. Returns whether it was written. */
export const initializeAutopilot = (configuration: AutopilotConfiguration): CatalogCommand<boolean> =>
  drafted((draft, state) => {
    if (state.autopilot.get() !== undefined) return false
    draft.replace(autopilotKey, undefined, encodeAutopilot(configuration))
    return true
  })
