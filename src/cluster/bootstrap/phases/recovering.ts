import { settleCall, closeAfterJob, go, halt, leave, serve, rejoinFromScratch, type Row } from './transition.js'

export const recovering: Row<'recovering'> = {
  'position-known': (state, { position }) => go({ ...state, position }),
  'recovered': (_, event) => serve(event, { do: 'delete-recovery-file' }, settleCall('start')),
  'superseded': () =>
    rejoinFromScratch('another server performed the recovery from raft/peers.json', { atStart: true, recovered: true }),
  'failed': halt,
  leave,
  'close': closeAfterJob,
}
