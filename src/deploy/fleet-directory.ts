// `validate` and `plan` for a directory with `deploy.json5`. They need neither git nor a cluster.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { compareText } from '../lib/text/text-order.js'
import { Checkout, type CheckoutDeps } from './checkout/checkout.js'
import type { HostComparison } from './checkout/compare-host.js'
import { validateHosts, type ValidatedHosts } from './checkout/validate-hosts.js'
import { directorySource } from './layout/directory-source.js'
import { unusable, UnusableFiles } from './layout/file-source.js'
import { noFiles } from './layout/host-files.js'
import { Layout } from './layout/layout.js'
import { accessOf } from './run/access.js'

type Options = CheckoutDeps['options']

export type ValidatedFleet = Pick<ValidatedHosts, 'diagnostics' | 'validations'>

/** Covers each host directory and each role. */
export async function validateFleet(directory: string, options: Options): Promise<ValidatedFleet> {
  const result = await orUnusable(withFleet(directory, options, validateLayout))
  return result instanceof UnusableFiles ? { diagnostics: result.diagnostics, validations: new Map() } : result
}

export interface ComparedFleets extends Pick<ValidatedHosts, 'diagnostics'> {
  readonly comparisons: readonly HostComparison[]
}

/** An old directory that is no usable fleet counts as empty, since the change may be its fix. */
export async function compareFleets(oldPath: string, newPath: string, options: Options): Promise<ComparedFleets> {
  const compare = async (layout: Layout, checkout: Checkout): Promise<ComparedFleets> => {
    const { diagnostics } = await validateLayout(layout, checkout)
    const old = usable(await orUnusable(readLayout(oldPath)))
    const comparisons = []
    for (const name of [...new Set([...layout.writtenHosts, ...(old?.writtenHosts ?? [])])].sort(compareText)) {
      const before = (old && usable(await orUnusable(old.filesOf(name)))) ?? noFiles
      comparisons.push(await checkout.compare({ name, isServer: undefined, files: await layout.filesOf(name) }, before))
    }
    return { diagnostics, comparisons }
  }
  const result = await orUnusable(withFleet(newPath, options, compare))
  return result instanceof UnusableFiles ? { diagnostics: result.diagnostics, comparisons: [] } : result
}

async function validateLayout(layout: Layout, checkout: Checkout): Promise<ValidatedHosts> {
  const hosts = layout.writtenHosts.map(name => ({ name, isServer: undefined }))
  const validated = await validateHosts(layout, hosts, checkout)
  return { ...validated, diagnostics: [...layout.warnings(undefined), ...validated.diagnostics] }
}

const readLayout = (directory: string): Promise<Layout | undefined> =>
  Layout.read(directorySource, path.join(directory, '.').replaceAll(path.sep, '/'))

const usable = <Result>(result: Result | UnusableFiles): Result | undefined =>
  result instanceof UnusableFiles ? undefined : result

const orUnusable = <Result>(work: Promise<Result>): Promise<Result | UnusableFiles> =>
  work.catch((error: unknown) => {
    if (error instanceof UnusableFiles) return error
    throw error
  })

async function withFleet<Result>(
  fleet: string,
  options: Options,
  work: (layout: Layout, checkout: Checkout) => Promise<Result>,
): Promise<Result> {
  const layout = await readLayout(fleet)
  if (layout === undefined)
    throw unusable(fleet, 'has neither deploy.json5 nor common', 'name the directory of a fleet')
  const directory = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'muster-fleet-')))
  try {
    const { target } = accessOf({}, layout.file)
    return await work(layout, new Checkout({ directory, target, options, signal: new AbortController().signal }))
  } finally {
    await fs.promises.rm(directory, { recursive: true, force: true })
  }
}
