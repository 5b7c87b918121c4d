/** Blocks the thread. A test uses it for work that must outlast a time slice on any machine. */
export function blockFor(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}
