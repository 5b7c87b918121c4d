import { handEdits, harmfulEdits, harmlessEdits } from './edits.js'
import { spare } from './repository.js'
import { Scenario, type EditName, type Mishap, type Step } from './steps.js'

function drawMishap({ choices, hosts }: Scenario, isHarmDeployed: boolean): Mishap {
  const connection = choices.pick([1, 2, 2, 3, 3, 4, 5, 6, 8, 9])
  // Skipping the harmed host would let the harm reach another one.
  const skips = isHarmDeployed ? [] : hosts.map(host => ({ kind: 'skip', host }) as const)
  return choices.pick<Mishap>([
    { kind: 'stale' },
    { kind: 'diverged' },
    { kind: 'second run' },
    { kind: 'dry run' },
    { kind: 'no flags' },
    // The second connection has the files of the first stage.
    ...[2, 2, connection].map(
      slow => ({ kind: 'slow copy', connection: slow, bytes: choices.pick([0, 150, 400, 900]) }) as const,
    ),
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
    /^(?:misspell|remove a (?:service|tag)|remove an inst|move a tag|delete a config|empty the dir|change a setting that)/.test(
      name,
    ),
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
  const drawHandEdit = (): void => {
    if (!scenario.editByHand(handEdits.filter(name => pattern.test(name)))) return
    scenario.planMishap({ kind: choices.pick(['no flags', 'no flags', 'no flags', 'dry run']) }, choices.chance(0.3))
    // Otherwise, the next commit meets the drift.
    const next = choices.pick(['commit it', 'run the job', 'go on', 'go on'])
    if (next === 'commit it') scenario.deployHandEdit()
    if (next === 'run the job') scenario.runJob()
  }
  const drawFleetEvent = (): void => {
    const hasSpare = scenario.hosts.includes(spare)
    if (choices.chance(0.06)) {
      mayHaveMishap(false)
      scenario.deploySquash()
    } else if (choices.chance(0.18)) drawHandEdit()
    else if (hasSpare && choices.chance(0.15)) scenario.removeSpare(choices.pick(['SIGTERM', 'SIGTERM', 'SIGKILL']))
    else if (!hasSpare && choices.chance(0.15)) scenario.addSpare()
  }
  while (steps.filter(({ type }) => type === 'commit').length <= commits || !scenario.isFinished) {
    while (scenario.isFinished && choices.chance(0.55)) scenario.drawEvent()
    if (scenario.isFinished) drawFleetEvent()
    if (!drawChange()) throw new Error(`no edit that matches ${pattern} applies to the repository`)
  }
  return steps
}
