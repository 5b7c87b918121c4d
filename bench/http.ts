import path from 'node:path'
import { testCa, writePem } from '../test/support/test-ca.js'
import { withBaselines } from './support/baselines.js'
import { compare, withSides, wrk } from './support/compare.js'

/** Measures health queries on a single server over HTTP and HTTPS, against Node.js returning the same bytes. */
export const run = (): Promise<void> =>
  withBaselines(async baselines => {
    const { directory } = baselines
    writePem(directory, testCa().sign('bench.test'))
    const settings = {
      ports: { https: 8501 },
      cert_file: path.join(directory, 'cert.pem'),
      key_file: path.join(directory, 'key.pem'),
    }
    await withSides(
      'single',
      async sides => {
        for (const [service, label, scheme, port] of [
          ['few', '3 instances', 'http', 8500],
          ['many', '100 instances', 'http', 8500],
          ['few', '3 instances, HTTPS', 'https', 8501],
        ] as const) {
          const target = `/v1/health/service/${service}?passing`
          const bare = await baselines.startWithSameResponse(
            sides.ours.server.url + target,
            ...(scheme === 'https' ? [directory] : []),
          )
          compare(
            `single server: health query, ${label}`,
            sides,
            ({ server }) => wrk({ url: `${scheme}://${server.address}:${port}${target}` }),
            [wrk({ url: `${scheme}://127.0.0.1:${bare}${target}` })],
          )
        }
      },
      settings,
    )
  })
