// @requires git git-history npm
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { previousRelease } from '../../compat/releases.js'
import { tutorialBlocks, type LocatedBlock } from '../../support/shell-document.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { must } from './debian-root.js'

export const previousDebianPackage = (): Promise<string> => previousPackage('deb', '.deb')

export const previousImage = (): Promise<string> => previousPackage('image', '-image.tar.gz')

/** Resolves with a function that returns the commands under some headings of a page, as the previous release had it. */
export async function previousPage(t: Test, page: string): Promise<(...headings: string[]) => readonly LocatedBlock[]> {
  const file = path.join(temporaryDirectory(t), path.basename(page))
  await must('sh', ['-c', 'git show "$0" > "$1"', `${previousRelease.commit}:${page}`, file])
  return (...headings) => headings.flatMap(heading => tutorialBlocks([file, heading]))
}

/**
 * Appends `~` to the version of the installed Debian package. Ansible and apt skip a package whose version is
 * installed, and the version changes only at a release.
 */
export const outdatePackage = `sed -i '/^Package: muster$/,/^$/s/^Version: .*/&~/' /var/lib/dpkg/status`

/** Builds a package of the previous release from the git history, once, and resolves with its path. */
async function previousPackage(kind: string, suffix: string): Promise<string> {
  const { commit } = previousRelease
  const file = path.resolve('node_modules/.cache/muster', commit + suffix)
  if (fs.existsSync(file)) return file
  const nodes = (process.env.MUSTER_NODE?.split(path.delimiter) ?? []).map(node => `--node=${path.resolve(node)}`)
  const script = `
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    git archive "$1" | tar -x -C "$work"
    cd "$work"
    npm ci
    node tools/package.mjs --kind=${kind} --platform=linux-${process.arch} "\${@:3}"
    install -D release/*${suffix} "$2"`
  await must('bash', ['-e', '-o', 'pipefail', '-c', script, '-', commit, file, ...nodes])
  return file
}
