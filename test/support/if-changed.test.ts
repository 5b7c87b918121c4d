import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { importTool } from '../system/packaging/node-builds.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

const { buildIfChanged } = (await importTool('tools/test/if-changed.mjs')) as {
  buildIfChanged: (paths: object, build: () => void) => Promise<void>
}

t.test('the runner builds again after any change to the sources or the result, and only then', async t => {
  const directory = temporaryDirectory(t)
  const at = (name: string): string => path.join(directory, name)
  fs.mkdirSync(at('src/deep'), { recursive: true })
  fs.writeFileSync(at('src/deep/a'), '1')
  const paths = { sources: [at('src')], outputs: [at('out')], stampFile: at('cache/stamp') }
  const builds = async (during?: () => void): Promise<boolean> => {
    let hasBuilt = false
    await buildIfChanged(paths, () => {
      fs.writeFileSync(at('out'), 'built')
      during?.()
      hasBuilt = true
    })
    return hasBuilt
  }
  const editWithSameSizeAndTime = async (): Promise<void> => {
    const { atime, mtime, ctimeMs } = fs.statSync(at('src/deep/a'))
    await until('the clock of the file system has moved', () => {
      fs.writeFileSync(at('src/deep/a'), '2')
      fs.utimesSync(at('src/deep/a'), atime, mtime)
      return fs.statSync(at('src/deep/a')).ctimeMs !== ctimeMs
    })
  }
  const write = (name: string) => () => {
    fs.appendFileSync(at(name), 'more')
  }
  for (const [what, change] of [
    ['the first run', () => undefined],
    ['an edit', editWithSameSizeAndTime],
    ['a new file', write('src/b')],
    ['a removed file', () => fs.promises.rm(at('src/b'))],
    ['another build', write('out')],
    ['a removed result', () => fs.promises.rm(at('out'))],
    ['an edit during a build', () => fs.promises.rm(at('out')).then(() => builds(write('src/deep/a')))],
  ] as const) {
    await change()
    t.strictSame([await builds(), await builds()], [true, false], what)
  }
})
