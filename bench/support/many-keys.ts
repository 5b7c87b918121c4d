/** 100 keys share a prefix. */
export const benchKey = (number: number): string => `bench/${Math.floor(number / 100)}/${number % 100}`

const perTransaction = 64
const concurrency = 8

/** Writes keys of 100 bytes in transactions. */
export async function writeKeys(url: string, count: number): Promise<void> {
  const Value = Buffer.alloc(100, 'v').toString('base64')
  let next = 0
  const write = async (): Promise<void> => {
    while (next < count) {
      const first = next
      next += perTransaction
      const operations = Array.from({ length: Math.min(perTransaction, count - first) }, (_, at) => ({
        KV: { Verb: 'set', Key: benchKey(first + at), Value },
      }))
      const response = await fetch(`${url}/v1/txn`, { method: 'PUT', body: JSON.stringify(operations) })
      const body = await response.text()
      if (!response.ok) throw new Error(`PUT /v1/txn: ${body}`)
    }
  }
  await Promise.all(Array.from({ length: concurrency }, write))
}
