import t from 'tap'
import { register } from '../../../src/catalog/index.js'
import { commands } from '../../../src/cli/commands.js'
import { serfHealthCheckId } from '../../../src/model/catalog/health.js'
import { milliseconds } from '../../../src/lib/time/duration.js'
import { addToken } from '../../acl/store/requests.js'
import { commandLine } from '../../support/command-line.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { expected, free, slow } from './command-permissions.js'
import { allBut, only } from './holders.js'
import { ids, startWorld } from './world.js'

void t.test('the ACL tests list every CLI command, with its required permissions or as needing none', async t => {
  t.strictSame(commands.map(({ name }) => name).sort(), [...Object.keys(expected), ...free].sort())
})

for (const [name, [args, requires, output]] of Object.entries(expected))
  void t.test(`"muster ${name}" requires an ACL token with ${requires.join(' and ') || 'any policy'}`, async t => {
    const world = await startWorld(t)
    const alive = { id: serfHealthCheckId, name: 'alive', status: 'passing' } as const
    await world.catalog.execute(register({ node: 'n1', address: '127.0.0.1', checks: [alive] }))
    const cwd = temporaryDirectory(t)
    if (name === 'snapshot restore')
      await commandLine(['snapshot', 'save', `-token=${ids.manager}`, 'before'], { port: world.port, cwd })
    const given = args.map(arg => arg.replace('PORT', `${world.port}`))
    /** Runs the command, and returns whether it was allowed and its output. */
    const works = async (token: string): Promise<readonly [boolean, string]> => {
      const flags = token === '' ? [] : [`-token=${token}`]
      const { code, out, err } = await commandLine([...name.split(' '), ...flags, ...given], { port: world.port, cwd })
      for (const secret of [token, ids.unknown].filter(one => one !== '')) t.notMatch(err, secret, 'no secret is shown')
      return [output === undefined ? code === 0 : output.test(out + err), `${code} ${out}${err}`]
    }
    const { secret: expired } = await addToken(world.catalog, { expirationTtl: milliseconds(3_600_000) })
    const deniedCallers = [
      ['nobody', ''],
      ['unknown', ids.unknown],
      ['expired', expired],
      ...(await Promise.all(requires.map(async right => [`lacking ${right}`, await world.holder(allBut(right))]))),
    ] as const
    for (const [who, token] of deniedCallers) {
      const [done, output] = await works(token ?? '')
      t.notOk(done, `${who}: ${output}`)
    }
    if (name in slow) return
    const [done, reply] = await works(await world.holder(only(requires)))
    t.ok(done, `with only the required permissions: ${reply}`)
  })
