import { settleCall, go, stopping, type Row } from './transition.js'

export const closed: Row<'closed'> = {
  leave: state => go(state, settleCall('leave', stopping())),
  close: state => go(state, settleCall('close')),
}
