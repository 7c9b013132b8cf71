import t from 'tap'
import { LogWindow, STEP_BYTES } from '../../../protocol/log/log-window.ts'

interface Link {
  /** How long the link takes to carry one batch. */
  readonly batchMs: number
  readonly latencyMs: number
}

const BATCH = { positions: new Map(), bytes: STEP_BYTES, isRushed: false }

/**
 * Floods a link.
 * @returns its utilisation and the median round trip of the last 2,000 batches.
 */
function flood(linkOf: (number: number) => Link): { utilisation: number; roundTripMs: number } {
  const window = new LogWindow()
  const batches: { at: number; confirmedAt: number }[] = []
  let now = 0
  let idleAt = 0
  for (let confirmed = 1; confirmed <= 3_000; confirmed++) {
    while (window.freeBytes >= STEP_BYTES / 2) {
      const number = batches.length + 1
      const { batchMs, latencyMs } = linkOf(number)
      idleAt = Math.max(idleAt, now) + batchMs
      batches.push({ at: now, confirmedAt: idleAt + latencyMs })
      window.add({ ...BATCH, number, at: now })
    }
    now = Math.max(now, batches[confirmed - 1].confirmedAt)
    window.confirm(confirmed, now)
  }

  const times = batches.slice(1_000).map(({ at, confirmedAt }) => confirmedAt - at)
  return {
    utilisation: (2_000 * linkOf(3_000).batchMs) / (now - batches[999].confirmedAt),
    roundTripMs: times.sort((one, other) => one - other)[1_000],
  }
}

const SHORT: Link = { batchMs: 10, latencyMs: 2 }
const LONG: Link = { batchMs: 10, latencyMs: 150 }
const LINKS: Record<string, (number: number) => Link> = {
  'is short': () => SHORT,
  'is long': () => LONG,
  'is fast': () => ({ batchMs: 1, latencyMs: 10 }),
  'gets longer': (number) => (number < 100 ? SHORT : LONG),
  'gets shorter': (number) => (number < 100 ? LONG : SHORT),
  'gets slower': (number) => (number < 100 ? LONG : { ...LONG, batchMs: 200 }),
  'stalls at first': (number) => (number < 4 ? { ...SHORT, latencyMs: 5_000 } : SHORT),
}

for (const [what, linkOf] of Object.entries(LINKS)) {
  t.test(`logs fill a link that ${what}, and queue little (log.md 7.3)`, async (t) => {
    const { batchMs, latencyMs } = linkOf(3_000)
    const { utilisation, roundTripMs } = flood(linkOf)
    t.ok(utilisation > 0.9, `utilisation ${utilisation}`)
    t.ok(roundTripMs <= 1.5 * latencyMs + 2 * batchMs, `round trip ${roundTripMs} ms`)
  })
}

t.test('a steady stream of errors leaves room for other records (log.md 7.3)', async (t) => {
  const window = new LogWindow()
  for (let number = 1; number < 300; number++) {
    window.add({ ...BATCH, number, at: 10 * number, isRushed: true })
    if (number > 3) window.confirm(number - 3, 10 * number)
  }
  t.ok(window.freeBytes >= STEP_BYTES)
})
