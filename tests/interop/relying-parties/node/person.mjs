// The person in front of the browser, played by the test: it goes where it is told, and says where that ended.
import { createInterface } from 'node:readline/promises'

export async function visit(url) {
  console.log(`visit ${url}`)
  const lines = createInterface({ input: process.stdin })
  const arrived = await lines.question('')
  lines.close()
  return new URL(arrived)
}
