/** Reads a stream to its end. Destroys it and throws `tooLarge()` as soon as it exceeds `maxBytes`. */
export async function readAtMost(
  stream: AsyncIterable<Buffer>,
  maxBytes: number,
  tooLarge = (): Error => new Error(`the response is larger than ${maxBytes} bytes`),
): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of stream) {
    size += chunk.length
    if (size > maxBytes) throw tooLarge()
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
