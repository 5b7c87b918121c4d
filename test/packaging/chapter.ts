import type { Test } from 'tap'
import { outputPattern, stepsOf, type LocatedBlock } from '../support/shell-document.js'
import { until } from '../support/until.js'
import type { FleetMachine } from './machine.js'

/** The machines that the first line of a block names, such as `# On each server`. */
async function machinesOf({ text, where }: LocatedBlock, fleet: readonly FleetMachine[]): Promise<FleetMachine[]> {
  const [, name, condition, unit] = /^# On (each server|every machine|\w+)(?: (with|without) (\S+))?\n/.exec(text) ?? []
  if (name === undefined) throw new Error(`${where} does not specify its machines`)
  const named: FleetMachine[] = []
  for (const machine of fleet) {
    const isNamed = ['every machine', machine.name, machine.name.replace(/^server\d$/, 'each server')].includes(name)
    const hasUnit = unit !== undefined && (await machine.sh(`systemctl is-active ${unit}`)).code === 0
    if (isNamed && hasUnit === (condition === 'with')) named.push(machine)
  }
  return named
}

/**
 * Runs commands with the shell state (directory, variables, umask) of the previous call. Stops at the first failure.
 */
async function inShell(machine: FleetMachine, commands: string): Promise<{ failed: boolean; printed: string }> {
  const save = '{ export -p; umask -p; echo "cd $PWD"; } > /run/shell-state'
  machine.write(
    '/opt/step',
    `cd; touch /run/shell-state; . /run/shell-state\n${commands}\ncode=$?; ${save}; exit $code`,
  )
  const { code, out } = await machine.sh('bash -e -o pipefail /opt/step 2>&1 < /dev/null')
  return { failed: code !== 0, printed: out.replaceAll('\r', '') }
}

/**
 * Runs `sh` and `console` blocks on the machines that they name. Rejects if a script fails, or if a command in a
 * `console` block does not eventually print the documented output.
 */
export async function runOnMachines(
  t: Test,
  blocks: readonly LocatedBlock[],
  fleet: readonly FleetMachine[],
): Promise<void> {
  for (const block of blocks) {
    const run = async (machine: FleetMachine): Promise<void> => {
      const where = `${block.where} on ${machine.name}`
      for (const { command, prints } of stepsOf(block)) {
        const attempt = async (): Promise<true> => {
          const { failed, printed } = await inShell(machine, command)
          if (failed || (prints !== undefined && !outputPattern(prints).test(printed.trimEnd())))
            throw new Error(`${where}:\n${printed}\n${await machine.get('journalctl -n 40 -u muster -u "muster-*"')}`)
          return true
        }
        await (prints === undefined ? attempt() : until(`${where} prints the output shown`, attempt, 120_000))
      }
      t.pass(where)
    }
    // A machine cannot be removed while a command runs on it, so a failure waits for the others.
    const results = await Promise.allSettled((await machinesOf(block, fleet)).map(run))
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
}
