import { MusterError } from '../../lib/errors.js'
import { boolFlag, flagIsSet, flagValue, stringFlag } from '../../lib/process/flags.js'
import { createCertificate } from '../../lib/tls/index.js'
import type { CliCommand } from '../command.js'
import { daysFlag, domainFlag, newFileKey, randomSerial, assertPairAbsent, savePair, validity } from './files.js'

const defaultDays = 1825

export const command: CliCommand = {
  usage: 'tls ca create [options]',
  description:
    'Creates a certificate authority (CA): a public certificate, and a private key that signs certificates for agents and users. Writes both to the current directory.',
  examples: [
    ['muster tls ca create', 'consul-agent-ca.pem and consul-agent-ca-key.pem'],
    ['muster tls ca create -name-constraint', 'a CA that can sign only for names in the domain'],
  ],
  flags: [
    daysFlag(defaultDays),
    domainFlag,
    stringFlag('common-name', 'NAME', 'common name of the CA (default: derived from its serial number)'),
    stringFlag('cluster-id', 'ID', 'add the name spiffe://ID.DOMAIN'),
    boolFlag('name-constraint', 'restrict the CA to names in the domain and localhost'),
    stringFlag('additional-name-constraint', 'DOMAIN', 'with -name-constraint: another permitted domain. Repeatable', {
      repeatable: true,
    }),
  ],
  rejectsArguments:
    'specify names with -domain or -common-name, and repeat -additional-name-constraint for each domain',
  run(flags, io) {
    const domain = flagValue(flags, 'domain') ?? 'consul'
    const constrained = flagIsSet(flags, 'name-constraint')
    const extraDomains = flags.values.get('additional-name-constraint') ?? []
    if (extraDomains.length > 0 && !constrained)
      throw new MusterError('USAGE', '-additional-name-constraint needs -name-constraint')
    const name = `${domain}-agent-ca`
    assertPairAbsent(name, io)
    const serial = randomSerial()
    const key = newFileKey()
    const cluster = flagValue(flags, 'cluster-id')
    const certificate = createCertificate({
      kind: 'ca',
      key,
      serial,
      commonName: flagValue(flags, 'common-name') ?? `Consul Agent CA ${BigInt(`0x${serial.toString('hex')}`)}`,
      ...validity(flags, defaultDays),
      ...(cluster !== undefined && { names: { uri: [`spiffe://${cluster}.${domain}`] } }),
      ...(constrained && { permittedDomains: [...extraDomains, domain, 'localhost'] }),
    })
    savePair({ name, certificate, key }, io)
    return Promise.resolve(0)
  },
}
