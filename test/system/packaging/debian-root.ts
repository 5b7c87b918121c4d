// @requires root debootstrap
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { run } from '../../support/run.js'

const suite = process.env.MUSTER_DEBIAN_SUITE ?? 'bookworm'

/**
 * Returns the root of a clean Debian system, built by debootstrap with these options. The build takes minutes, so it is
 * cached by name and options.
 */
export async function debianRoot(
  name: string,
  options: readonly string[],
  complete: (root: string) => Promise<void> = () => Promise.resolve(),
): Promise<string> {
  const digest = createHash('sha256')
    .update([...options, suite].join(' '))
    .digest('hex')
    .slice(0, 8)
  const root = path.resolve('node_modules/.cache/muster', `${name}-${digest}`)
  if (fs.existsSync(root)) return root
  const staging = `${root}.${process.pid}`
  fs.mkdirSync(staging, { recursive: true })
  await must('debootstrap', ['--variant=minbase', ...options, suite, staging])
  await complete(staging)
  // A concurrent test may have built the same system meanwhile.
  if (fs.existsSync(root)) fs.rmSync(staging, { recursive: true })
  else fs.renameSync(staging, root)
  return root
}

/** Runs a program for at most 15 minutes. Rejects with its output if it fails. */
export async function must(program: string, args: readonly string[]): Promise<void> {
  const { code, out, err } = await run(program, args, { timeout: 900_000 })
  if (code !== 0) throw new Error(`${program} ${args.join(' ')}: exit code ${code}\n${out.slice(-2000)}${err}`)
}
