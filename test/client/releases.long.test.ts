// @requires git git-history posix
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { releases } from '../compat/releases.js'
import { run } from '../support/run.js'

const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8' })

/** The client no longer calls the global `fetch`, so a test that replaces it would connect to a real address. */
const withoutFetchMocks = (source: string): string =>
  source
    .split(/^(?=t\.test\()/m)
    .filter(test => !test.includes("globalThis, 'fetch'"))
    .join('')

/** Applies a renaming and a move in the test support, and the error messages that 0.2.0 reworded. */
const withCurrentWords = (source: string): string =>
  source
    .replaceAll('stub.asked', 'stub.requests')
    .replaceAll("'../clusters/", "'../system/clusters/")
    .replace('the token may not see what is there', 'the results were filtered by ACLs')
    .replace('the agent has not answered for 5 s', 'the agent has not responded for 5 s')

const bundleFlags = ['--bundle', '--loader=ts', '--platform=node', '--format=esm', '--packages=external']

const seen = new Set<string>()
for (const { version, commit } of releases.toReversed()) {
  // The tests of a README depend on its text.
  const files = git('ls-tree', '-r', '--name-only', commit, 'test/client')
    .split('\n')
    .filter(file => file.endsWith('.test.ts') && !file.includes('readme'))
  for (const file of files) {
    const input = withCurrentWords(withoutFetchMocks(git('show', `${commit}:${file}`)))
    if (seen.has(input)) continue
    seen.add(input)
    t.test(`the client library passes ${file} of ${version}`, async t => {
      const bundled = await run(path.resolve('node_modules/.bin/esbuild'), bundleFlags, { input, cwd: 'test/client' })
      if (bundled.code !== 0) throw new Error(bundled.err)
      const program = 'build/test/client/released.mjs'
      fs.writeFileSync(program, bundled.out)
      const { code, out, err } = await run(process.execPath, [program])
      t.equal(code, 0, 'exit code', { out, err })
    })
  }
}
