import type { Test } from 'tap'
import { outputPattern, stepsOf, type LocatedBlock } from '../../support/shell-document.js'
import { until } from '../../support/until.js'
import type { FleetMachine } from './machine.js'

/** The machines that the first line of a block names, such as `# On each server`. */
async function machinesOf({ text, where }: LocatedBlock, fleet: readonly FleetMachine[]): Promise<FleetMachine[]> {
  const [, name, condition, unit] =
    /^# On (each server|each client|every machine|\w+)(?: (with|without) (\S+))?\n/.exec(text) ?? []
  if (name === undefined) throw new Error(`${where} does not specify its machines`)
  const named: FleetMachine[] = []
  for (const machine of fleet) {
    const isNamed = ['every machine', machine.name, machine.name.replace(/^(server|client)\d$/, 'each $1')].includes(
      name,
    )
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

/** The join tokens that commands have printed. Each replaces one placeholder, such as `muster1_server_...`. */
class Clipboard {
  #tokens: string[] = []

  copy(printed: string): void {
    const tokens = printed.match(/muster1_(?:server|client)_[\w-]+/g)
    if (tokens !== null) this.#tokens = tokens
  }

  paste(command: string): string {
    return command.replaceAll(/(muster1_(?:server|client)_)\.{3}/g, (_, prefix: string) => {
      const token = this.#tokens.find(one => one.startsWith(prefix))
      if (token === undefined) throw new Error(`no command has printed a token for: ${command}`)
      this.#tokens = this.#tokens.filter(one => one !== token)
      return token
    })
  }
}

/**
 * The lines that a reader types for these blocks. A line for three machines counts three times. A
 * here-document counts as one line.
 */
export async function typedLines(blocks: readonly LocatedBlock[], fleet: readonly FleetMachine[]): Promise<string[]> {
  const typed: string[] = []
  for (const block of blocks) {
    const lines = stepsOf(block).flatMap(
      ({ command }) => command.replaceAll(/<<'EOF'\n[^]*?^EOF$/gm, '').match(/^[^#\n].*/gm) ?? [],
    )
    for (const { name } of await machinesOf(block, fleet)) typed.push(...lines.map(line => `${name}: ${line}`))
  }
  return typed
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
  const clipboard = new Clipboard()
  for (const block of blocks) {
    const run = async (machine: FleetMachine): Promise<void> => {
      const where = `${block.where} on ${machine.name}`
      for (const { command, prints } of stepsOf(block)) {
        const pasted = clipboard.paste(command)
        const attempt = async (): Promise<true> => {
          const { failed, printed } = await inShell(machine, pasted)
          clipboard.copy(printed)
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
