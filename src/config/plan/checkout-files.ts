import { createHash } from 'node:crypto'
import path from 'node:path'
import { memoize } from '../../lib/data/memoize.js'
import { tryStat } from '../../lib/fs/file-signature.js'
import { isInside } from '../../lib/fs/paths.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import type { Origin } from '../types.js'
import type { PlanTarget, Side } from './targets.js'
import { unlessThrows } from '../../lib/errors.js'

/** Digests are only compared. A printed one would let the reader test guesses of a secret. */
export const digest = (data: Buffer | string): string => createHash('sha256').update(data).digest('hex')

/** Returns '' for a file that cannot be read. */
export function fileDigest(file: string): string {
  const bytes = unlessThrows(() => readSmallFileBytes(file))
  return bytes === undefined ? '' : digest(bytes)
}

/** Finds the files that a configuration names by their paths on the agent's machine. */
export class CheckoutFiles {
  readonly #side: Side
  /** The longer one first, since one checkout may be inside the other. */
  readonly #checkouts: readonly string[]

  constructor({ before, after }: PlanTarget, side: Side) {
    this.#side = side
    this.#checkouts = [before.checkout, after.checkout].sort((a, b) => b.length - a.length)
  }

  /** Removes the location of either checkout from an absolute path. */
  portable(named: string): string {
    const checkout = path.isAbsolute(named) ? this.#checkouts.find(one => isInside(one, named)) : undefined
    return checkout === undefined ? named : path.relative(checkout, named)
  }

  /**
   * Returns what matches the longest ending of a path: `/etc/muster/tpl/a.ctmpl` may be `tpl/a.ctmpl` or `a.ctmpl`,
   * next to the file that names it, in another config directory, or at the top of the checkout.
   */
  find(named: string, { file }: Pick<Origin, 'file'>, isDirectory = false): readonly string[] {
    const { root, checkout, paths } = this.#side
    const bases = [path.dirname(file), ...paths.toReversed(), root, checkout].filter(
      (base, i, all) => all.findIndex(one => path.resolve(one) === path.resolve(base)) === i,
    )
    const steps = this.portable(named)
      .split(/[/\\]/)
      .filter(step => !['', '.', '..'].includes(step))
    for (const i of steps.keys()) {
      const found = bases
        .map(base => path.join(base, ...steps.slice(i)))
        .filter(one => tryStat(one)?.isDirectory() === isDirectory)
      if (found.length > 0) return found
    }
    return []
  }

  /** Returns the name of a file that is the same on both sides. */
  readonly nameOf = memoize(
    (file: string): string => path.relative(this.#side.root, file).replaceAll(path.sep, '/') || path.basename(file),
  )
}
