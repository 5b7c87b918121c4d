import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { commandOf } from '../support/launch.js'
import { options } from '../support/options.js'
import { cellsOf, results } from '../support/row.js'
import { ratioChart } from './chart.js'
import { benchmarkPage, resultsPage, withHeadlines } from './page.js'
import type { Costs } from './sizing.js'

/** The benchmarks that the page needs, in its order. */
export const published = [
  ...[
    'new-file',
    'commands',
    'bulk-commands',
    'scale',
    'overload',
    'dns',
    'http',
    'kv',
    'agent',
    'cold',
    'client',
    'idle',
  ],
  ...['ready', 'files', 'checks', 'containers', 'templates', 'blocked', 'keys', 'watchers', 'cluster', 'load'],
  ...['watches', 'reconnect', 'deploy', 'fetch'],
]

const firstLine = (command: string, ...args: readonly string[]): string =>
  execFileSync(command, args, { encoding: 'utf8', env: { ...process.env, CHECKPOINT_DISABLE: '1' } }).split('\n')[0]
  ?? ''

export const machine = (): string =>
  `${os.availableParallelism()} cores, ${os.cpus()[0]?.model ?? 'unknown CPU'}, Node.js ${process.version}`

/**
 * Returns a function that writes the results of the run to docs/benchmarks.md, its chart, bench/results.md and
 * the README.
 * @throws Error if the sources differ from the commit that the page would name, or if the commands would start more
 * slowly than they do for users
 */
export function prepareReport(program: string): () => void {
  if (firstLine('git', 'status', '--porcelain', 'src', 'bench') !== '') throw new Error('commit src and bench first')
  const { commandNode } = options
  if (firstLine(commandNode, '-p', 'process.config.variables.node_use_node_snapshot') !== 'true')
    throw new Error(`${commandNode} has no startup snapshot; pass an official build of Node.js as --command-node`)
  const peer = firstLine(...commandOf(program), 'version')
  const about = {
    peer,
    command: [
      'npm run bench --',
      ...options.names,
      `--peer /path/to/${path.basename(program)}`,
      ...(commandNode === process.execPath ? [] : ['--command-node /path/to/node']),
      '--write',
    ].join(' '),
    commandNode: firstLine(commandNode, '--version'),
    commit: firstLine('git', 'rev-parse', '--short=8', 'HEAD'),
    machine: `${machine()}, etcd ${firstLine('etcd', '--version').replace(/.* /, '')}`,
  }
  return () => {
    const run = { ...about, ...results, costs: results.costs as Costs }
    const speeds = results.comparisons.filter(({ unit }) => unit !== ' MB').map(cellsOf)
    fs.writeFileSync('docs/benchmarks.md', benchmarkPage(run))
    fs.writeFileSync('bench/results.md', resultsPage(run))
    fs.writeFileSync('docs/benchmarks.svg', ratioChart(`Speed of muster, relative to ${peer}`, speeds))
    fs.writeFileSync('README.md', withHeadlines(fs.readFileSync('README.md', 'utf8'), run))
  }
}
