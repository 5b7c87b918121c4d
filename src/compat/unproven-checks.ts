interface Suspect {
  readonly state: string
  readonly id: string
  readonly service: string
}

/** The checks of a deployment report, as a server of 0.6.0 reads them. It cannot tell whether a lost tag matters. */
export const asUnprovenChecks = (suspects: readonly Suspect[]) =>
  suspects.flatMap(({ state, id, service }) =>
    state === 'tag-lost' ? [] : { id, service, hasRun: state === 'failed' || state === 'warning' },
  )
