#!/usr/bin/env node
// Runs before and after `npm pack` and `npm publish`. Builds muster and pins every dependency to its tested version,
// because users would otherwise get the newest one. Versions are pinned in npm-shrinkwrap.json, for installs from a
// registry, and in package.json, because npm ignores the shrinkwrap when it installs from a file.
//   node tools/pack.mjs           builds dist/ and writes both files; in a fresh clone, installs the build tools
//   node tools/pack.mjs --after   restores the original files; the repository pins versions in package-lock.json
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildClone } from './build-clone.mjs'

process.chdir(path.join(path.dirname(fileURLToPath(import.meta.url)), '..'))
const shrinkwrap = 'npm-shrinkwrap.json'

const original = 'node_modules/.package.json.unpacked'

if (process.argv.includes('--after')) {
  fs.rmSync(shrinkwrap, { force: true })
  if (fs.existsSync(original)) fs.renameSync(original, 'package.json')
} else {
  buildClone()
  const lock = withoutDevelopment(JSON.parse(fs.readFileSync('package-lock.json', 'utf8')))
  fs.writeFileSync(shrinkwrap, text(lock))
  const manifest = fs.readFileSync('package.json', 'utf8')
  // An existing backup is from an interrupted run.
  if (!fs.existsSync(original)) fs.writeFileSync(original, manifest)
  fs.writeFileSync('package.json', text(pinned(JSON.parse(manifest), lock)))
}

function text(value) {
  return `${JSON.stringify(value, null, 2)}\n`
}

/**
 * Returns the manifest with exact versions of all direct and transitive dependencies. It can pin only one version per
 * package. Platform-specific packages are pinned by the package that depends on them.
 */
function pinned(manifest, lock) {
  const entries = Object.entries(lock.packages).filter(
    ([lockPath, { os, cpu }]) => lockPath !== '' && os === undefined && cpu === undefined,
  )
  const versions = isOptional =>
    Object.fromEntries(
      entries
        .filter(([, { optional = false }]) => optional === isOptional)
        // The outermost version wins, so it comes last.
        .sort(([a], [b]) => depth(b) - depth(a) || (a < b ? -1 : 1))
        .map(([lockPath, { version }]) => [
          lockPath.slice(lockPath.lastIndexOf('node_modules/') + 'node_modules/'.length),
          version,
        ]),
    )
  return {
    ...without(manifest, ['devDependencies', 'overrides', 'scripts']),
    dependencies: versions(false),
    optionalDependencies: versions(true),
  }
}

function depth(lockPath) {
  return lockPath.split('node_modules/').length
}

/** Returns the lockfile without development dependencies. */
function withoutDevelopment(lock) {
  const packages = Object.entries(lock.packages)
    .filter(([, { dev, devOptional }]) => dev !== true && devOptional !== true)
    .map(([lockPath, entry]) => [lockPath, without(entry, ['devDependencies'])])
  return { ...lock, packages: Object.fromEntries(packages) }
}

function without(object, keys) {
  return Object.fromEntries(Object.entries(object).filter(([key]) => !keys.includes(key)))
}
