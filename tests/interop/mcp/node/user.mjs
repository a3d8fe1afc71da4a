// The test plays the user: it opens a URL, logs in, consents, and answers with the URL at which that ended.
import { createInterface } from 'node:readline/promises'

/** @param {string | URL} url */
export async function visit(url) {
  console.log(`visit ${url}`)
  const lines = createInterface({ input: process.stdin })
  const arrived = await lines.question('')
  lines.close()
  return new URL(arrived)
}
