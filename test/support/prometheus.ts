import { spawn } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { loopbackAddress } from './loopback-address.js'
import { temporaryDirectory } from './temporary-directory.js'
import { until } from './until.js'

/** The paths of a scraper's CA, client certificate and key. */
export interface ScrapeTls {
  readonly ca_file: string
  readonly cert_file?: string
  readonly key_file?: string
}

interface Targets {
  readonly data: {
    readonly activeTargets: readonly {
      readonly labels: { readonly job: string }
      readonly health: string
      readonly lastError: string
    }[]
  }
}

/**
 * Runs Prometheus with one job per TLS configuration against an HTTPS port. Resolves with `up` or the error of each
 * job.
 */
export async function scrape<Job extends string>(
  t: Test,
  port: number,
  jobs: Readonly<Record<Job, ScrapeTls>>,
): Promise<Readonly<Record<Job, string>>> {
  const folder = temporaryDirectory(t)
  const settings = {
    scrape_configs: Object.entries<ScrapeTls>(jobs).map(([name, tls]) => ({
      job_name: name,
      scheme: 'https',
      scrape_interval: '1s',
      scrape_timeout: '1s',
      metrics_path: '/v1/agent/metrics',
      params: { format: ['prometheus'] },
      tls_config: tls,
      static_configs: [{ targets: [`127.0.0.1:${port}`] }],
    })),
  }
  // JSON is valid YAML.
  fs.writeFileSync(path.join(folder, 'prometheus.yml'), JSON.stringify(settings))
  // Each version logs a port that it has chosen in another way, or not at all.
  const address = `${await loopbackAddress()}:9090`
  const args = ['--config.file=prometheus.yml', `--web.listen-address=${address}`, '--storage.tsdb.path=data']
  const prometheus = spawn('prometheus', args, { cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] })
  const exited = new Promise(resolve => prometheus.once('exit', resolve))
  let stderr = ''
  prometheus.stderr.on('data', (chunk: Buffer) => {
    stderr += String(chunk)
  })
  try {
    return await until('Prometheus has scraped', async () => {
      if (prometheus.exitCode !== null) throw new Error(`Prometheus has exited: ${stderr}`)
      const { data } = (await (await fetch(`http://${address}/api/v1/targets`)).json()) as Targets
      const outcomes = data.activeTargets.map(({ labels, health, lastError }): [string, string] => [
        labels.job,
        health === 'up' ? health : lastError,
      ])
      // A scrape that timed out is inconclusive, so wait for the next one.
      return (
        outcomes.length === Object.keys(jobs).length
        && outcomes.every(([, outcome]) => outcome !== '' && !outcome.includes('deadline exceeded'))
        && (Object.fromEntries(outcomes) as Record<Job, string>)
      )
    })
  } finally {
    prometheus.kill('SIGKILL')
    await exited
  }
}
