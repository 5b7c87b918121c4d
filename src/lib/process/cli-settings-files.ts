import os from 'node:os'
import path from 'node:path'
import { unlessThrows } from '../errors.js'
import { platform } from '../platform/index.js'

type Environment = Readonly<Record<string, string | undefined>>

const localNames = [
  'package.json',
  '.musterrc',
  '.musterrc.json',
  '.musterrc.yaml',
  '.musterrc.yml',
  '.config/musterrc',
  '.config/musterrc.json',
  '.config/musterrc.yaml',
]
const userNames = ['config', 'config.json', 'config.yaml', 'config.yml']

/** Yields the files that the command line may take its settings from, in order. */
export function* cliSettingsFiles(cwd: string | undefined, env: Environment): Generator<string> {
  const { locations } = platform
  const home = env[locations.homeVariable] ?? homeOfAccount()
  // The shell still knows where a deleted working directory was.
  const start = [cwd, env.PWD, home].find(one => one !== undefined && path.isAbsolute(one)) ?? '/'
  const last = path.resolve('/', env[locations.homeVariable] ?? '')
  for (let directory = start; ; directory = path.dirname(directory)) {
    yield* localNames.map(name => path.join(directory, name))
    if (path.relative(last, directory) === '' || directory === path.dirname(directory)) break
  }
  yield* userNames.map(name => path.join(userSettingsDirectory(env), name))
}

export function userSettingsDirectory(env: Environment): string {
  const { locations } = platform
  return path.join(locations.userSettings(env[locations.homeVariable] ?? homeOfAccount(), env), 'muster')
}

function homeOfAccount(): string {
  // It throws if the user ID has no account.
  return unlessThrows(() => os.homedir()) ?? '/'
}
