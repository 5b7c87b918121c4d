import { settleCall, closeNow, go, type Row } from './transition.js'

export const left: Row<'left'> = {
  leave: state => go(state, settleCall('leave')),
  close: closeNow,
}
