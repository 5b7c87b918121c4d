// Preloaded into an agent with --import. Reports the process's resource usage on a Unix socket, one JSON line for each
// line received; the line `collect` runs the garbage collector first.
import net from 'node:net'
import { GCProfiler, getHeapStatistics } from 'node:v8'

let freed = 0
let profiler = new GCProfiler()
profiler.start()

function usage(): string {
  const { user, system } = process.cpuUsage()
  for (const { beforeGC, afterGC } of profiler.stop().statistics)
    freed += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
  profiler = new GCProfiler()
  profiler.start()
  const heap = getHeapStatistics().used_heap_size
  return JSON.stringify({ cpu: (user + system) / 1000, allocated: (freed + heap) / 1e6, heap: heap / 1e6 })
}

net
  .createServer(socket => {
    socket.unref().on('data', line => {
      if (line.includes('collect')) globalThis.gc?.()
      socket.write(`${usage()}\n`)
    })
  })
  .listen(process.env.USAGE_PROBE)
  .unref()
