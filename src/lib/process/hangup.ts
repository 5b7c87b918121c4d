/**
 * Removes SIGHUP from the signals that a command stops on or forwards, if the command is to ignore hangups. Node.js
 * forgets at its start that a signal was ignored, as under nohup, so the shell launchers set this variable.
 */
export const withoutIgnoredHangup = <Signal extends NodeJS.Signals>(signals: readonly Signal[]): readonly Signal[] =>
  signals.filter(signal => signal !== 'SIGHUP' || process.env.MUSTER_IGNORE_SIGHUP !== '1')
