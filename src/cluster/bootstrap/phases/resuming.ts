import { settleCall, closeAfterJob, go, halt, leave, run, serve, rejoinFromScratch, type Row } from './transition.js'

export const resuming: Row<'resuming'> = {
  resumed: ({ cluster }, { at }) =>
    cluster === undefined
      ? go({ phase: 'awaiting-vote' }, settleCall('start'), run({ do: 'await-vote' }))
      : serve({ cluster, at }, settleCall('start')),
  unusable: (_, { reason }) => rejoinFromScratch(reason, { atStart: true }),
  failed: halt,
  leave,
  close: closeAfterJob,
}
