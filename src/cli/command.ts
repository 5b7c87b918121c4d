import type { FlagSpec, ParsedFlags } from '../lib/process/flags.js'
import type { Io } from './output/io.js'

/** A CLI command. Its file exports it as `command`, or as one of its `commands`, and commands.ts lists it. */
export interface CliCommand {
  /** What follows `muster` on the usage line: `validate [options] PATH...`. */
  readonly usage: string
  /** A paragraph for `-h`. */
  readonly description: string
  /** Example command lines with explanations, for `-h`. */
  readonly examples: readonly (readonly [line: string, meaning: string])[]
  readonly flags: readonly FlagSpec[]
  /** Exit codes, if they mean more than 0 for success and 1 for failure. */
  readonly exits?: readonly (readonly [code: number, when: string])[]
  /** The positional arguments are a child command line. Flags in it, including `-h`, belong to the child. */
  readonly runsProgram?: boolean
  /**
   * Rejects positional arguments, because the result would be wrong if the command ignored them. A string is the hint
   * to print, and a function builds the hint from the command line. Other commands that need no arguments ignore them
   * with a note, because some Consul scripts pass them.
   */
  readonly rejectsArguments?: true | string | ((flags: ParsedFlags) => string)
  /** Flags may follow positional arguments. */
  readonly interspersed?: boolean
  /**
   * Resolves with the exit code. If it rejects with a MusterError, the error and its hint are printed and the exit code
   * is 1.
   */
  run(flags: ParsedFlags, io: Io): Promise<number>
}

/** An entry in the command list. `load` imports the command on demand to keep startup fast. */
export interface CommandEntry {
  /** The full name, including groups: `services register`, `operator raft list-peers`. */
  readonly name: string
  readonly summary: string
  /** Runs when its group is invoked without a subcommand, as in `services`. */
  readonly isGroupDefault?: true
  readonly load: () => Promise<{ readonly command: CliCommand }>
}

/** A heading in the help that names a task, and the commands under it. */
export interface HelpSection {
  readonly title: string
  readonly commands: readonly CommandEntry[]
}
