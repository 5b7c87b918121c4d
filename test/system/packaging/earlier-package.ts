// @requires git git-history npm
import fs from 'node:fs'
import path from 'node:path'
import { must } from './debian-root.js'

export const debianPackageOf = (commit: string): Promise<string> => packageOf(commit, 'deb', '.deb')

export const imageOf = (commit: string): Promise<string> => packageOf(commit, 'image', '-image.tar.gz')

/** Builds a package of an earlier commit from the git history, once, and resolves with its path. */
async function packageOf(commit: string, kind: string, suffix: string): Promise<string> {
  const file = path.resolve('node_modules/.cache/muster', commit + suffix)
  if (fs.existsSync(file)) return file
  const nodes = (process.env.MUSTER_NODE?.split(path.delimiter) ?? []).map(node => `--node=${path.resolve(node)}`)
  const script = `
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    git archive "$1" | tar -x -C "$work"
    cd "$work"
    npm ci
    # The earliest commits have no --node flag.
    grep -q -e --node tools/package.mjs || set -- "$1" "$2"
    node tools/package.mjs --kind=${kind} --platform=linux-${process.arch} "\${@:3}"
    install -D release/*${suffix} "$2"`
  await must('bash', ['-e', '-o', 'pipefail', '-c', script, '-', commit, file, ...nodes])
  return file
}
