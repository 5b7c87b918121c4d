export const servers = ['s1', 's2', 's3'] as const
export const clients = ['c1', 'c2', 'c3'] as const
/** The only server of the second datacenter. */
export const remote = 'r1'

/** What observers call a node that DNS gives with an address that no longer exists. */
export const atOldAddress = (name: string): string => `${name} at its old address`

/** What a fault does to the deployment, by agent name. */
export interface FaultImpact {
  /** Killed or frozen. */
  readonly down?: readonly string[]
  /** Stopped with the restart signal. */
  readonly restarting?: readonly string[]
  /** Their sessions must end. */
  readonly rebooted?: readonly string[]
  readonly readdressed?: readonly string[]
  readonly cloned?: readonly string[]
  /** Servers whose store may not work. */
  readonly withoutStore?: readonly string[]
  readonly withoutToken?: readonly string[]
  readonly lossy?: readonly string[]
  /** Slowed down, by load or by a lack of CPU. */
  readonly loaded?: readonly string[]
  /** Packets from the first agent to the second are dropped, which breaks TCP both ways. */
  readonly cuts?: readonly (readonly [string, string])[]
  /** Each agent restarts in turn. */
  readonly isRolling?: boolean
}

/** What the rules require while the faults are active. */
export interface Expectations {
  /** The nodes whose instances and sessions must stay. */
  readonly staying: readonly string[]
  /** The nodes that must leave, and whether they may take longer because a server is affected too. */
  readonly leaving: readonly string[]
  readonly hasServerFault: boolean
  /** The nodes whose sessions must end, and those that may be missing until their old address has to be gone. */
  readonly rebooted: readonly string[]
  readonly readdressed: readonly string[]
  /** The client agents that must see changes, and those that must see changes in the other datacenter. */
  readonly upToDate: readonly string[]
  readonly upToDateRemote: readonly string[]
  /** The client agents that certainly have no current data. */
  readonly stale: readonly string[]
}

export function expectationsOf(impacts: readonly FaultImpact[]): Expectations {
  const all = (key: Exclude<keyof FaultImpact, 'cuts' | 'isRolling'>) => impacts.flatMap(impact => impact[key] ?? [])
  const cuts = impacts.flatMap(impact => impact.cuts ?? [])
  const restarting = [...all('restarting'), ...all('readdressed')]
  const isUp = (name: string): boolean => !all('down').includes(name) && !restarting.includes(name)
  const isCut = (a: string, b: string): boolean => cuts.some(cut => cut.includes(a) && cut.includes(b))
  const peers = (name: string, among: readonly string[]): readonly string[] =>
    among.filter(other => other !== name && isUp(other) && !isCut(name, other))
  const inMajority = (among: readonly string[]): readonly string[] =>
    among.filter(name => isUp(name) && peers(name, among).length > 0)
  const mayLead = inMajority(servers)
  const healthy = inMajority(servers.filter(name => !all('withoutStore').includes(name)))
  const isPartial = healthy.some(name => peers(name, healthy).length < healthy.length - 1)
  const spare = Number(isPartial) + Number(impacts.some(({ isRolling }) => isRolling === true))
  const working = healthy.length - spare >= 2 ? healthy : []
  const reachesWorking = (name: string): boolean => peers(name, working).length > spare
  const witnesses = clients.filter(name => isUp(name) && !all('withoutToken').includes(name) && reachesWorking(name))
  const isHeld = mayLead.length === 0 || clients.every(name => !isUp(name) || peers(name, mayLead).length === 0)
  const isRolling = impacts.some(impact => impact.isRolling === true)
  const stays = (name: string): boolean => {
    if (all('down').includes(name)) return false
    // A restart that no server can record is a kill.
    if (isRolling || restarting.includes(name)) return reachesWorking(name) && !all('withoutToken').includes(name)
    return (
      peers(name, [...mayLead, ...witnesses]).length > 0 || (isHeld && (name.startsWith('c') || mayLead.length === 0))
    )
  }
  const upToDate = clients.filter(name => isUp(name) && reachesWorking(name) && !all('lossy').includes(name))
  return {
    staying: [...servers, ...clients].filter(stays),
    leaving:
      witnesses.length > 0
        ? [...all('down').filter(name => name !== remote), ...all('readdressed').map(atOldAddress)]
        : [],
    rebooted: all('rebooted'),
    readdressed: all('readdressed'),
    hasServerFault: healthy.length < servers.length || spare > 0 || all('lossy').length + all('loaded').length > 0,
    upToDate,
    upToDateRemote: isUp(remote) ? upToDate.filter(name => peers(name, peers(remote, working)).length > spare) : [],
    stale: clients.filter(name => peers(name, mayLead).length === 0),
  }
}
