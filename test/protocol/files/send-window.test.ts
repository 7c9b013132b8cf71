/** How many parts are on their way to a peer. */

import t from 'tap'
import { SendWindow } from '../../../protocol/files/send-window.ts'

const PART = 65_536

/**
 * Sends through a link of this speed for a while.
 * @returns the longest delay of a part, and the share of time in use, both in the second half.
 */
function send(
  bytesPerMs: number,
  latencyMs = (_: number) => 2,
): { readonly delayMs: number; readonly use: number } {
  const pace = new SendWindow()
  const arrivals: { readonly at: number; readonly sentAt: number }[] = []
  let freeAt = 0
  let delayMs = 0
  let count = 0
  for (let now = 0; now < 20_000; now++) {
    for (let next = arrivals[0]; next !== undefined && next.at <= now; next = arrivals[0]) {
      arrivals.shift()
      pace.handleTaken(now)
      if (now > 10_000) delayMs = Math.max(delayMs, now - next.sentAt)
    }
    while (pace.hasCapacityFor(PART)) {
      pace.handleSent(PART, now)
      freeAt = Math.max(freeAt, now) + PART / bytesPerMs
      arrivals.push({ at: freeAt + latencyMs(now), sentAt: now })
      if (now > 10_000) count++
    }
  }
  return { delayMs, use: (count * PART) / bytesPerMs / 10_000 }
}

/** Lets pairs send through one link. Returns as send() does, with the mean delay. */
function sendInCrowd(pairCount, bytesPerMs) {
  const windows = Array.from({ length: pairCount }, () => new SendWindow())
  const arrivals = []
  const delays = []
  let freeAt = 0
  let sentBytes = 0
  for (let now = 0; now < 20_000; now++) {
    while (arrivals[0]?.at <= now) arrivals.shift().window.handleTaken(now)
    for (const window of windows) {
      window.setPairCount(pairCount)
      while (window.hasCapacityFor(window.partBytes)) {
        const { partBytes } = window
        window.handleSent(partBytes, now)
        freeAt = Math.max(freeAt, now) + partBytes / bytesPerMs
        arrivals.push({ at: freeAt + 2, window })
        if (now > 10_000) sentBytes += partBytes
      }
    }
    if (now > 10_000) delays.push(freeAt - now)
  }
  const delayMs = delays.reduce((sum, ms) => sum + ms) / delays.length
  return { delayMs, use: sentBytes / bytesPerMs / 10_000 }
}

t.test('a crowd uses its shared link, and delays others little (files.md 5.2)', async (t) => {
  for (const bytesPerMs of [1_250, 100_000]) {
    const { delayMs, use } = sendInCrowd(36, bytesPerMs)
    t.ok(delayMs < 200 && use > 0.95, `${bytesPerMs} bytes/ms: ${delayMs} ms, ${use}`)
  }
})

t.test('parts use the whole link, and delay others little (files.md 5.1)', async (t) => {
  for (const bytesPerMs of [1_000, 10_000, 100_000]) {
    const { delayMs, use } = send(bytesPerMs)
    const parts = delayMs / (PART / bytesPerMs + 2)
    t.ok(parts <= 3, `${bytesPerMs} bytes/ms: a part waits for ${parts}, with itself`)
    t.ok(use > 0.95, `${bytesPerMs} bytes/ms: ${use}`)
  }
  // The network became slower after a second.
  const { use } = send(1_000, (now) => (now < 1_000 ? 2 : 200))
  t.ok(use > 0.6, `with 200 ms more: ${use}`)
  const pace = new SendWindow()
  pace.handleTaken(0)
  t.ok(pace.hasCapacityFor(PART), 'an answer to nothing is ignored')
})
