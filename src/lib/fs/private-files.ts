/* Where the mode of a new file has no effect, these restrict it as 0600 or 0700 would. Call them before writing. */
import { platform, runSystemProgram, runSystemProgramSync } from '../platform/index.js'

export async function makePrivate(path: string, isDirectory = false): Promise<void> {
  const command = platform.files.restrictCommand?.(path, isDirectory)
  if (command !== undefined) await runSystemProgram(command)
}

export function makePrivateSync(path: string, isDirectory = false): void {
  const command = platform.files.restrictCommand?.(path, isDirectory)
  if (command !== undefined) runSystemProgramSync(command)
}

/** Whether new files get their permissions from their directory instead of from a mode. */
export const inheritsPermissions = (): boolean => platform.files.restrictCommand !== undefined
