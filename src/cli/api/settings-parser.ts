import { defaultLoaders } from 'cosmiconfig'

/** Parses a settings file. This is a separate module because loading it takes a fifth of a small command's run time. */
export const parseSettings = (file: string, text: string): unknown =>
  defaultLoaders[file.endsWith('.json') ? '.json' : '.yaml'](file, text)
