import { spawnSync } from 'node:child_process'

/** Whether the load generator is installed. */
export const hasDnsperf = (): boolean => spawnSync('dnsperf', ['-h']).error === undefined

export interface DnsperfOptions {
  readonly seconds: number
  /** CPU core to pin the load generator to. Default: not pinned. */
  readonly core?: number
  /** Maximum number of outstanding queries. Default: 200. */
  readonly maxInFlight?: number
  readonly flags?: readonly string[]
}

/** Runs dnsperf against a DNS server with the queries in a file. */
export function runDnsperf(
  { address = '127.0.0.1', port }: { readonly address?: string; readonly port: number | string },
  file: string,
  { seconds, core, maxInFlight = 200, flags = [] }: DnsperfOptions,
): { readonly rate: number; readonly completed: number; readonly lost: number } {
  const args = ['-s', address, '-p', String(port), '-d', file, '-l', String(seconds)]
  const load = ['-c', String(Math.min(4, maxInFlight)), '-q', String(maxInFlight), '-b', '4096', ...flags]
  const pinned = core === undefined ? [] : ['taskset', '-c', String(core)]
  const [program = '', ...rest] = [...pinned, 'dnsperf', ...args, ...load]
  const { stdout } = spawnSync(program, rest, { encoding: 'utf8' })
  const figure = (name: string): number => Number(new RegExp(`${name}:\\s+([\\d.]+)`).exec(stdout)?.[1] ?? Number.NaN)
  const rate = figure('Queries per second')
  if (Number.isNaN(rate)) throw new Error(`dnsperf gave no figure:\n${stdout}`)
  return { rate, completed: figure('Queries completed'), lost: figure('Queries lost') }
}
