// The two config directories that `muster deploy` fills: `hosts/NODE`, and `common` beside `hosts`.
import path from 'node:path'
import { canonicalPath } from '../lib/fs/paths.js'
import { sameName } from '../lib/text/same-name.js'

const isHostDirectory = (one: string): boolean => path.basename(path.resolve(one, '..')) === 'hosts'

/** Whether a path ends in `hosts/NODE`. */
export const isDirectoryOfNode = (one: string, node: string): boolean =>
  isHostDirectory(one) && sameName(path.basename(path.resolve(one)), node)

/** A node name may be any printable string. */
const isFileName = (name: string): boolean => /^(?!\.\.?$)[^/\\]+$/.test(name) && Buffer.byteLength(name) <= 255

/** Returns those config paths that end in `hosts/NAME`, or are the `common` of such a path. */
export function deployedAmong(paths: readonly string[]): readonly string[] {
  const commons = paths.filter(isHostDirectory).map(host => path.resolve(host, '../../common'))
  return paths.filter(one => isHostDirectory(one) || commons.includes(path.resolve(one)))
}

/**
 * Appends a node's directories below `target` to the paths of `-config-dir`. If those paths already have a directory
 * of that node, deployments go there, and nothing is added.
 */
export function withDeployed(paths: readonly string[], target: string, node: string): readonly string[] {
  if (!isFileName(node)) return paths
  if (paths.some(one => isDirectoryOfNode(one, node))) return paths
  const given = paths.map(one => canonicalPath(path.resolve(one)))
  const deployed = [path.join(target, 'common'), path.join(target, 'hosts', node)]
  return [...paths, ...deployed.filter(one => !given.includes(canonicalPath(path.resolve(one))))]
}
