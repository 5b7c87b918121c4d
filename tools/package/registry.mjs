// Downloads packages from the registry and verifies them against the checksums in this repository.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'

/**
 * Unpacks a package for any platform into a new directory, without running its scripts.
 * @throws Error if the package does not match `integrity`
 */
export function unpackPackage({ name, version, integrity }, folder) {
  const downloadDir = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-package-'))
  try {
    run('npm', ['pack', '--silent', '--prefer-offline', `--pack-destination=${downloadDir}`, `${name}@${version}`])
    const [archive] = fs.readdirSync(downloadDir)
    const file = path.join(downloadDir, archive)
    const [algorithm] = integrity.split('-')
    const found = `${algorithm}-${createHash(algorithm).update(fs.readFileSync(file)).digest('base64')}`
    if (found !== integrity) throw new Error(`${name}@${version} is ${found}, and ${integrity} was expected`)
    fs.mkdirSync(folder, { recursive: true })
    run('tar', ['-xzf', file, '-C', folder, '--strip-components=1'])
  } finally {
    fs.rmSync(downloadDir, { recursive: true, force: true })
  }
}

/** Runs a command and returns its output. @throws Error with the command's error output if it fails */
export function run(program, args, options = {}) {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8', ...options })
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed: ${error?.message ?? stderr}`)
  return stdout
}
