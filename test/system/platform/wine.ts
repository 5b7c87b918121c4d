// @requires wine windows-node zip
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'
import type { System } from './machine.js'

/** With address randomization, the heap sometimes takes an address that Wine needs, and Wine exits with 1. */
const emulator = ['setarch', '--addr-no-randomize', 'wine'] as const

/** Sets up Windows 10 under Wine, and unpacks muster's zip into a directory whose name has a space. */
export function startWine(t: Test, zip: string): System {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-wine-'))
  // Without the overrides, Wine offers to download Mono and Gecko.
  const env = { WINEPREFIX: `${directory}/wine`, WINEDEBUG: '-all', WINEDLLOVERRIDES: 'mscoree=;mshtml=', DISPLAY: '' }
  // Wine's services would inherit a pipe, and keep it open.
  const call = (program: string, ...args: string[]): void => {
    const { status, error } = spawnSync(program, args, { env: { ...process.env, ...env }, stdio: 'ignore' })
    if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed: ${error?.message ?? status}`)
  }
  fs.mkdirSync(env.WINEPREFIX)
  call('wineserver', '--persistent')
  t.teardown(() => {
    call('wineserver', '--kill')
    fs.rmSync(directory, { recursive: true, force: true, maxRetries: 10 })
  })
  // This also sets up the prefix. `wineboot --init` would start a second service manager.
  call(...emulator, 'winecfg', '-v', 'win10')
  call('python3', '-m', 'zipfile', '--extract', zip, `${directory}/Program Files`)
  const lib = path.join(directory, 'Program Files', path.basename(zip, '.zip'), 'lib/muster')
  mapStoreInChunks(path.join(lib, 'node_modules/lmdb'))
  return { name: 'Windows', node: `${lib}/node.exe`, program: `${lib}/dist/muster.js`, emulator, env }
}

/**
 * LMDB reserves a view that is larger than its file, which Windows allows and Wine does not. This switches the unpacked
 * copy to the mode that LMDB has for 32-bit systems. The usual mode is left to the smoke test on Windows itself.
 */
function mapStoreInChunks(lmdb: string): void {
  for (const file of ['open.js', 'dist/index.cjs'].map(name => path.join(lmdb, name)).filter(fs.existsSync))
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace('(options.remapChunks ||', '(true ||'))
}
