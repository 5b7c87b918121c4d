import { harmfulEdits, harmlessEdits } from './edits.js'
import { hosts } from './repository.js'
import { Scenario, type EditName, type Mishap, type Step } from './steps.js'

function drawMishap({ choices }: Scenario, isHarmDeployed: boolean): Mishap {
  const connection = choices.pick([1, 1, 2, 2, 3, 4, 5, 6])
  // Skipping the harmed host would let the harm reach another one.
  const skips = isHarmDeployed ? [] : hosts.map(host => ({ kind: 'skip', host }) as const)
  return choices.pick<Mishap>([
    { kind: 'stale' },
    { kind: 'diverged' },
    { kind: 'second run' },
    ...(['SIGINT', 'SIGTERM'] as const).map(signal => ({ kind: 'interrupt', signal, connection }) as const),
    { kind: 'failed copy', connection },
    { kind: 'failed copy', connection },
    ...skips,
  ])
}

/** Draws at least `commits` commits after the first. `pattern` selects the edits by name. */
export function drawSteps(seed: number, commits: number, pattern = /./): readonly Step[] {
  const scenario = new Scenario(seed)
  const { choices, steps } = scenario
  const namesIn = (table: object) => Object.keys(table).filter(name => pattern.test(name)) as EditName[]
  const harmless = namesIn(harmlessEdits)
  const harmful = namesIn(harmfulEdits)
  const aboutNames = harmless.filter(name =>
    /^(?:misspell|remove a (?:service|tag)|remove an inst|move a tag)/.test(name),
  )
  const mayHaveMishap = (isHarmDeployed: boolean): void => {
    if (choices.chance(0.35)) scenario.planMishap(drawMishap(scenario, isHarmDeployed), choices.chance(0.5))
  }
  const drawHarm = (): boolean => {
    if (!scenario.deployHarmful(harmful, choices.chance(0.3) ? harmless : [])) return false
    if (choices.chance(0.2)) {
      scenario.planMishap({ kind: 'rollback' })
      scenario.deployRepair('revert')
      return true
    }
    const isRestarted = choices.chance(0.25)
    if (isRestarted) scenario.restart()
    if (choices.chance(isRestarted ? 0.7 : 0.2)) scenario.runJob()
    for (let more = 0; more < 2 && choices.chance(0.4); more++) {
      mayHaveMishap(true)
      scenario.deployHarmless(harmless)
    }
    if (choices.chance(0.3)) scenario.failInstance()
    mayHaveMishap(true)
    scenario.deployRepair(choices.pick(['revert', 'fix']))
    return true
  }
  const drawChange = (): boolean => {
    if (choices.chance(scenario.isFinished ? 0.08 : 0.35) && scenario.deployRevert()) return true
    if (choices.chance(0.18)) {
      scenario.planMishap({ kind: 'no flags' }, choices.chance(0.6))
      if (scenario.deployHarmless(aboutNames)) return true
    }
    mayHaveMishap(false)
    if (choices.chance(0.55) && scenario.deployHarmless(harmless, choices.pick([1, 1, 2, 3]))) return true
    return drawHarm() || scenario.deployHarmless(harmless)
  }
  while (steps.filter(({ type }) => type === 'commit').length <= commits || !scenario.isFinished) {
    while (scenario.isFinished && choices.chance(0.55)) scenario.drawEvent()
    if (!drawChange()) throw new Error(`no edit that matches ${pattern} applies to the repository`)
  }
  return steps
}
