import { closeAfterJob, leave, searchAgain, serve, type Row } from './transition.js'

export const founding: Row<'founding'> = {
  founded: (_, event) => serve(event),
  // Search again. The record marks this server as the bootstrap server, so the search leads back here. No other server
  // can bootstrap while it holds their votes.
  failed: searchAgain,
  leave,
  close: closeAfterJob,
}
