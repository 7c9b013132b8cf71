/**
 * How lost packets delay whispers in the simulator: `npm run bench -- loss` prints a table of
 * tools/bench/README.md. It runs in virtual time, so the results are the same on each
 * machine.
 */

import { Simulation } from 'lyre/sim'

const LOSSES = [0, 0.01, 0.1, 0.3, 0.5]
const RUNS = 50
const WHISPERS = 200
const GAP_MS = 10
const LATE_MS = 100

/** The delay of each whisper. It is infinite for those that an exit has lost. */
async function measureDelaysMs(loss: number, seed: number): Promise<number[]> {
  const simulation = new Simulation({ seed })
  const ada = simulation.createLyre()
  const bob = simulation.createLyre()
  await Promise.all([ada.start(), bob.start()])
  await simulation.runUntil(Promise.all([ada.waitForPeers(1), bob.waitForPeers(1)]))
  const startedAt = simulation.now
  const delaysMs = new Array<number>(WHISPERS).fill(Number.POSITIVE_INFINITY)
  let count = 0
  let hasExited = false
  bob.on('whisper', () => {
    if (!hasExited) delaysMs[count] = simulation.now - startedAt - GAP_MS * count++
  })
  bob.on('exit', () => {
    hasExited = true
  })
  simulation.setLinks({ loss })
  for (let sent = 0; sent < WHISPERS; sent++) {
    ada.whisper(bob.uuid, String(sent))
    await simulation.run(GAP_MS)
  }
  await simulation.runUntil(() => count === WHISPERS || hasExited, { timeoutMs: 600_000 })
  return delaysMs
}

function formatDelay(ms: number): string {
  if (!Number.isFinite(ms)) return 'the peer exits'
  return ms < LATE_MS ? `${Math.round(ms)} ms` : `${(ms / 1_000).toFixed(1)} s`
}

console.log(
  `| \`loss\` | Later than ${LATE_MS} ms | Slowest message, in half of the runs | In nine of ten runs |\n|---|---|---|---|`,
)
for (const loss of LOSSES) {
  const runs: number[][] = []
  for (let seed = 1; seed <= RUNS; seed++) runs.push(await measureDelaysMs(loss, seed))
  const lateShare = runs.flat().filter((ms) => ms > LATE_MS).length / (RUNS * WHISPERS)
  const slowestMs = runs.map((delaysMs) => Math.max(...delaysMs)).sort((a, b) => a - b)
  const within = [0.5, 0.9].map((part) => formatDelay(slowestMs[part * RUNS - 1] as number))
  console.log(`| ${loss} | ${Math.round(100 * lateShare)} % | ${within.join(' | ')} |`)
}
