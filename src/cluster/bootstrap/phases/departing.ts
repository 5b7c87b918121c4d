import { membership } from './serving.js'
import { settleCall, closeAfterJob, delays, go, leave, pause, type Row } from './transition.js'

export const departing: Row<'departing'> = {
  ...membership,
  // Losing membership is expected here. Wait for the outcome of `depart` before acting on it.
  unusable: state => go(state, pause(delays.failure)),
  departed: leave,
  failed: (state, event) =>
    event.job === 'depart'
      ? go({ ...state, phase: 'serving' }, settleCall('leave', event.error))
      : membership.failed(state, event),
  close: closeAfterJob,
}
