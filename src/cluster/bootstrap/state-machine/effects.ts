import type { EffectDeps } from './effect-deps.js'
import { jobEffects } from './jobs.js'
import type { Effects } from './runner.js'
import { stepEffects } from './steps.js'

export function formationEffects(deps: EffectDeps): Effects {
  const stop = { begun: Promise.resolve() }
  return { steps: stepEffects(deps, stop), jobs: jobEffects(deps, stop) }
}
