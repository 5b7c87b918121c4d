import type { ApiStub } from '../../support/api-stub.js'
import { commandLine } from '../../support/command-line.js'
import type { RunResult } from '../../support/run.js'

/** Runs a command line within this process, against a stub of the API. */
export function runCommand({ port }: Pick<ApiStub, 'port'>, args: readonly string[], stdin = ''): Promise<RunResult> {
  return commandLine(args, { port, input: stdin })
}
