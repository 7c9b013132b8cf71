/**
 * Real sockets on loopback, in rounds. In each round, clients come and go behind a relay that
 * breaks their connections, while other peers misbehave. Honest peers have to make progress, keep
 * their order and get nothing twice. Memory has to stay within its budget.
 */

import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { AHEAD_BYTES_MAX, MemoryBudget } from '../../protocol/zmtp/memory-budget.ts'
import { allocate } from '../../src/host/system/allocate.ts'
import { eventually } from '../../test/support/heard.ts'
import { Random } from '../fuzz/random.ts'
import { type Relay, startRelay } from './socket-relay.ts'
import { allowTimeout, createTalks, Ledger, type Talk } from './socket-talks.ts'
import { startTroubles } from './socket-troubles.ts'

const MIB = 2 ** 20
const CLIENTS_AT_ONCE = 3
const CLIENT_ACTS_MAX = 400
/** What has to arrive in each pattern and round. */
const ROUND_MESSAGES = 1_000
const ROUND_MS_MAX = 60_000
/** For the buffers of about 150 connections, and the messages in their queues. */
const WORKING_BYTES_MAX = 32 * MIB
/** Compiled code and caches grow in the first rounds. */
const WARM_ROUNDS = 3
const GROWTH_BYTES_MAX = 4 * MIB

export interface SocketsOptions {
  readonly seed: number
  readonly roundsMin: number
  readonly minutes: number
}

/** The counts are sums over all rounds so far. */
export interface SocketsRound {
  readonly round: number
  readonly messageCount: number
  readonly cutCount: number
  /** The buffers while the bad peers were there. */
  readonly troubledBytes: number
  /** Heap and buffers after all peers had left. */
  readonly calmBytes: number
}

interface Stage {
  readonly talk: Talk
  readonly ledger: Ledger
  readonly port: number
  readonly relay: Relay
}

/**
 * @returns the faults.
 * @throws if a call of a socket fails, or if the budget is not given back.
 */
export async function socketsSoak(
  { seed, roundsMin, minutes }: SocketsOptions,
  report: (round: SocketsRound) => void,
): Promise<string[]> {
  const random = new Random().seed(seed, 0, 0)
  const endAt = performance.now() + minutes * 60_000
  const stages = await Promise.all(createTalks().map((talk) => open(talk, random)))

  const faults: string[] = []
  const serving = stages.map(({ talk, ledger }) =>
    talk.serve(ledger).catch((error) => faults.push(`${talk.name}: ${error}`)),
  )

  const sum = (countOf: (stage: Stage) => number) =>
    stages.reduce((all, stage) => all + countOf(stage), 0)
  const firstBytes = remainingMemory().arrayBuffers
  let warmBytes = Number.POSITIVE_INFINITY

  try {
    for (
      let round = 1;
      faults.length === 0 && (round <= roundsMin || performance.now() < endAt);
      round++
    ) {
      const troubledBytes = (await playRound(stages, random)) - firstBytes
      await eventually('the budget is whole again', isBudgetWhole)

      const { heapUsed, arrayBuffers } = remainingMemory()
      const calmBytes = heapUsed + arrayBuffers
      if (round === WARM_ROUNDS) warmBytes = calmBytes
      if (calmBytes > warmBytes + GROWTH_BYTES_MAX)
        faults.push(`memory has grown by ${calmBytes - warmBytes} bytes`)
      if (troubledBytes > AHEAD_BYTES_MAX + WORKING_BYTES_MAX)
        faults.push(`peers made the sockets take ${troubledBytes} bytes`)
      for (const { talk, ledger } of stages)
        faults.push(...ledger.faults.slice(0, 3).map((fault) => `${talk.name}: ${fault}`))

      const counts = {
        messageCount: sum(({ ledger }) => ledger.count),
        cutCount: sum(({ relay }) => relay.cutCount),
      }
      report({ round, ...counts, troubledBytes, calmBytes })
    }
  } finally {
    for (const { talk, relay } of stages) {
      talk.server.close()
      relay.close()
    }
    await Promise.all(serving)
  }

  return faults
}

async function open(talk: Talk, random: Random): Promise<Stage> {
  await talk.server.bind('tcp://127.0.0.1:*')
  const port = Number(talk.server.lastEndpoint?.split(':').at(-1))
  return { talk, ledger: new Ledger(random), port, relay: await startRelay(port, random) }
}

/** @returns the bytes of all buffers at its end, before the bad peers leave. */
async function playRound(stages: readonly Stage[], random: Random): Promise<number> {
  const ends = stages.map(({ port, talk }) => startTroubles(port, talk.partner, random))
  const lateAt = performance.now() + ROUND_MS_MAX

  const visit = async ({ talk, ledger, relay }: Stage, goal: number): Promise<void> => {
    const isDue = (): boolean => ledger.count < goal && performance.now() < lateAt
    while (isDue()) {
      const [client, act] = talk.join(ledger, random.u32())
      try {
        client.connect(relay.address)
        for (let left = random.below(CLIENT_ACTS_MAX); left > 0 && isDue(); left--)
          await act().catch(allowTimeout)
      } finally {
        client.close()
      }
    }
    if (ledger.count < goal) ledger.faults.push('honest peers make no progress')
  }

  try {
    await Promise.all(
      stages.flatMap((stage) =>
        Array.from({ length: CLIENTS_AT_ONCE }, () =>
          visit(stage, stage.ledger.count + ROUND_MESSAGES),
        ),
      ),
    )
    return remainingMemory().arrayBuffers
  } finally {
    for (const end of ends) end()
  }
}

function isBudgetWhole(): boolean {
  const budget = MemoryBudget.of(allocate)
  const isWhole = budget.take(AHEAD_BYTES_MAX)
  if (isWhole) budget.giveBack(AHEAD_BYTES_MAX)
  return isWhole
}

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

function remainingMemory(): NodeJS.MemoryUsage {
  // Buffers are freed after a collection, at the latest when the next one starts.
  collect()
  collect()
  return process.memoryUsage()
}
