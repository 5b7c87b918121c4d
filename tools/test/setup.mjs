#!/usr/bin/env node
// Installs the missing programs of the system tests, as root on Debian or Ubuntu.
//   npm run test:setup              for `npm run test:extended`
//   npm run test:setup -- --long    for the long tests as well, some of whose programs need micromamba
//   npm run test:setup -- PATH...   only for these test files and folders
import fs from 'node:fs'
import path from 'node:path'
import { environmentsOf, isAvailable, packagesOf, remedies, run, windowsNode } from './programs.mjs'
import { requirementsOf } from './requirements.mjs'
import { findTests, isLong } from './suites.mjs'

const long = process.argv.includes('--long')
const named = process.argv.slice(2).filter(arg => arg !== '--long')
const all = findTests('test').filter(file => long || !isLong(file))
const missing = (named.length > 0 ? named.flatMap(findTests) : all)
  .flatMap(file => requirementsOf(file).requires)
  .filter(name => !isAvailable(name))
const wanted = packagesOf(missing)

if (wanted.length > 0) {
  if (process.getuid?.() !== 0 || !fs.existsSync('/etc/debian_version')) {
    console.error(remedies(missing).join('\n'))
    process.exit(1)
  }
  console.log(`Installing ${wanted.join(' ')}`)
  preventServiceStarts()
  const quiet = { env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' } }
  run('apt-get', ['update', '-qq'], quiet)
  run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...wanted], quiet)
}

for (const { prefix, packages } of environmentsOf(missing)) {
  console.log(`Installing ${packages.join(' ')} from conda-forge`)
  const channel = ['--override-channels', '--channel', 'conda-forge']
  run('micromamba', ['create', '--yes', '--quiet', '--prefix', prefix, ...channel, ...packages])
  if (prefix === windowsNode) copyNodeLicense(prefix)
}

/** Packaging expects the license next to node.exe, and conda leaves it in its cache. */
function copyNodeLicense(prefix) {
  const records = path.join(prefix, 'conda-meta')
  const record = fs.readdirSync(records).find(name => name.startsWith('nodejs-'))
  const { extracted_package_dir: cached } = JSON.parse(fs.readFileSync(path.join(records, record), 'utf8'))
  fs.copyFileSync(path.join(cached, 'info/licenses/LICENSE'), path.join(prefix, 'LICENSE'))
}

/** Debian starts etcd, HAProxy and Prometheus on installation unless this policy forbids it. */
function preventServiceStarts() {
  const policy = '/usr/sbin/policy-rc.d'
  if (fs.existsSync(policy)) return
  fs.writeFileSync(policy, '#!/bin/sh\nexit 101\n', { mode: 0o755 })
  process.once('exit', () => {
    fs.rmSync(policy, { force: true })
  })
}
