import path from 'node:path'
import { pathToFileURL } from 'node:url'

/** A Node.js that can be packaged. */
export interface NodeBuild {
  readonly platform: string
  readonly version: string
  readonly executable: string
  readonly license: string
}

/** Imports a module of tools/, which is not bundled with the tests. */
export const importTool = async (file: string): Promise<unknown> => import(pathToFileURL(path.resolve(file)).href)

export const { selectNodes } = (await importTool('tools/package/node.mjs')) as {
  selectNodes: (locations: readonly string[], platforms?: readonly string[]) => readonly NodeBuild[]
}
