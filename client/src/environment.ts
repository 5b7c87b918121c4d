import { defaultAddress } from './address.js'

/**
 * Reads the agent's address and the token as the CLI does, so that both send the token to the same agent: `MUSTER_*`
 * overrides `CONSUL_*`, and an empty variable counts as unset.
 * @throws TypeError if it is unclear whether the token may be sent without TLS
 */
export function fromEnvironment(env: NodeJS.ProcessEnv): { address: string; token: string | undefined } {
  const read = (name: string): string | undefined =>
    [env[`MUSTER_${name}`], env[`CONSUL_${name}`]].map(value => value?.trim() ?? '').find(value => value !== '')
  const address = read('HTTP_ADDR') ?? defaultAddress
  return {
    address: !address.includes(':/') && requiresTls(read('HTTP_SSL')) ? `https://${address}` : address,
    token: read('HTTP_TOKEN'),
  }
}

function requiresTls(ssl = 'false'): boolean {
  if (/^(1|t|true)$/i.test(ssl)) return true
  if (/^(0|f|false)$/i.test(ssl)) return false
  throw new TypeError('CONSUL_HTTP_SSL (or MUSTER_HTTP_SSL) must be true or false')
}
