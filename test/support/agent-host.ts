import { loopbackAddress } from './loopback-address.js'

/** Where an agent runs. It has its own address, so that the agent can use the default ports. */
export interface AgentHost {
  readonly address: string
  /** Returns the command line that runs a program on this host. */
  command(program: string, args: readonly string[]): [string, string[]]
}

/** Returns a host on an unused address of 127.0.0.0/8. */
export async function loopbackHost(): Promise<AgentHost> {
  return { address: await loopbackAddress(), command: (program, args) => [program, [...args]] }
}
