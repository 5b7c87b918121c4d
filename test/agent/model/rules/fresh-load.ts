// Once all files are valid and settled, the history no longer matters: the agent equals one that has just started.
import { isDeepStrictEqual } from 'node:util'
import type { Agent } from '../../../../src/agent/index.js'
import { settingsDifference, type Declared } from '../../../../src/config/index.js'
import type { Problem } from '../../../../src/lib/problem.js'
import type { Disk } from '../disk.js'
import type { Machine } from '../machine.js'
import type { Snapshot } from '../snapshot.js'
import { setupFiles } from '../steps.js'
import type { SettingRules } from './settings.js'
import { untrue, violated } from './violation.js'

const lacksSetupFile = (disk: Disk): boolean =>
  setupFiles.some(file => disk.isSetupFile(file) && (!disk.files.has(file) || disk.files.get(file)?.damage))

/** @param problems those of the files */
export function verifyFreshLoad(
  agent: Agent,
  machine: Machine,
  now: Snapshot,
  problems: readonly Problem[],
  settingRules: SettingRules,
): void {
  const { disk } = machine
  const { diagnostics, settings, declared } = machine.freshLoad()
  const error = diagnostics.find(({ severity }) => severity === 'error')
  if (error !== undefined && problems.length === 0) violated('validate', `no problem is listed for: ${error.message}`)
  if (error !== undefined || settings === undefined || disk.enabled.some(([, { damage }]) => damage)) return
  problems.filter(({ kind }) => kind !== 'settings-retained').forEach(untrue)
  settingRules.verifyMerged(now)
  const expected = linesOf(declared)
  const actual = linesOf(agent.declared)
  for (const line of [...expected, ...actual])
    if (expected.includes(line) !== actual.includes(line))
      violated('fresh', `only ${actual.includes(line) ? 'the agent' : 'a fresh load'} has ${line}`)
  if (expected.length !== actual.length) violated('fresh', 'a watch is declared too often or too rarely')
  // A fresh load does not know the retained settings.
  if (lacksSetupFile(disk)) {
    const isRetained = !isDeepStrictEqual(agent.configuredSettings, settings)
    if (isRetained && problems.length === 0) violated('no-problem', 'the agent retains a setting')
    return
  }
  problems.forEach(untrue)
  const { live, needsRestart } = settingsDifference(agent.settings, settings, () => undefined)
  if (live.length > 0) violated('fresh', `the agent has not applied ${live.join(', ')}`)
  const [pending, listed] = [needsRestart, agent.lastReload.needsRestart].map(list => list.map(({ key }) => key).join())
  if (pending !== listed) violated('fresh', `[${pending}] need a restart, but [${listed}] are listed`)
}

/** Describes each entry with its position. The output size may come from a retained setting. */
const linesOf = ({ services, checks, templates, objects, watches }: Declared): readonly string[] =>
  [...services.values(), ...checks.values(), ...templates.values(), ...objects.values(), ...watches].map(entry =>
    JSON.stringify(entry, (key, value: unknown) => (key === 'outputMaxSize' ? undefined : value)),
  )
