// @requires root debootstrap
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { run } from '../support/run.js'

const suite = process.env.MUSTER_DEBIAN_SUITE ?? 'bookworm'

/**
 * A Debian system that nobody has installed muster on, made by debootstrap with these options. Making it takes minutes,
 * so it is cached under its name and options.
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
  const unfinished = `${root}.${process.pid}`
  fs.mkdirSync(unfinished, { recursive: true })
  await must('debootstrap', ['--variant=minbase', ...options, suite, unfinished])
  await complete(unfinished)
  // A test beside this one may have made the same system meanwhile.
  if (fs.existsSync(root)) fs.rmSync(unfinished, { recursive: true })
  else fs.renameSync(unfinished, root)
  return root
}

/** Runs a program, for 15 minutes at most. Rejects with what it said when it fails. */
export async function must(program: string, args: readonly string[]): Promise<void> {
  const { code, out, err } = await run(program, args, { timeout: 900_000 })
  if (code !== 0) throw new Error(`${program} ${args.join(' ')}: exit code ${code}\n${out.slice(-2000)}${err}`)
}
