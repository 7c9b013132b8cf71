/**
 * Runs that found a fault. Tests repeat all of them. A change of timing gives a seed another run,
 * so delete a seed that passes without its fix, once a direct test proves the same.
 */

import type { RunOptions } from '../../sim/runs/run.ts'

/** A run, and the fault that it found. Without `wifi`, it has cables. */
export type KeptSeed = RunOptions & { readonly found: string }

/** These runs have found their faults with the plan's `bareNodes`. */
const BARE_SEEDS: readonly KeptSeed[] = [
  {
    seed: 40_146,
    faults: 'swarm,drift=0,descriptors=0,powersave=0,stutter=0,throws=0,reader=0',
    workload: 'sleepers',
    fidelity: 'message',
    nodes: 10,
    ms: 480_000,
    found: 'simulator: a connection that a node had not seen yet outlived its stop',
  },
  {
    seed: 208,
    workload: 'roam',
    fidelity: 'wire',
    nodes: 8,
    ms: 300_000,
    found: 'node: a node that had no free socket when it moved never sent beacons again',
  },
  {
    seed: 5,
    workload: 'roam',
    fidelity: 'message',
    nodes: 6,
    ms: 180_000,
    found: 'node: a forgotten peer stayed the owner of an endpoint, and took its successor along',
  },
  {
    seed: 100_144,
    workload: 'sleepers',
    fidelity: 'message',
    nodes: 5,
    ms: 120_000,
    found: 'node: after a sleep, it dialled one endpoint for each earlier run of the peer there',
  },
  {
    seed: 200_818,
    workload: 'sealed',
    faults: 'swarm',
    fidelity: 'message',
    nodes: 5,
    ms: 120_000,
    found: 'node: beacons of a peer that had moved and forgotten the contact delayed its exit',
  },
  {
    seed: 424,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'message',
    nodes: 4,
    ms: 60_000,
    found: 'checker: it missed that the clock of the collector was set before the first record',
  },
  {
    seed: 359_723_111_559,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    wifi: { standard: 'g', basicRateMbps: 24, broadcastLoss: 0.05 },
    found: 'checker: it expected a goodbye that waited behind a large message on a slow connection',
  },
  {
    seed: 359_723_756_276,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    wifi: { standard: 'n', basicRateMbps: 6, broadcastLoss: 0.1 },
    found: 'collector: it swapped two records of a node when its own clock was set forward',
  },
  {
    seed: 359_724_260_910,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    found: 'checker: it allowed the first batch of a session only a minute on a slow connection',
  },
  {
    seed: 359_760_252_522,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    found: 'checker: it expected a backlog of logs to cross a link of 1 kB/s within the calm',
  },
  {
    seed: 359_794_436_841,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    found: 'checker: it missed a whisper that a channel had withdrawn when its peer exited',
  },
  {
    seed: 359_794_721_783,
    workload: 'logs',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    wifi: { standard: 'g', basicRateMbps: 6, broadcastLoss: 0.05 },
    found: 'checker: it expected a goodbye that waited behind logs on a slow connection',
  },
  {
    seed: 359_824_089_838,
    workload: 'sleepers',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    wifi: { standard: 'n', broadcastLoss: 0.05 },
    found: 'checker: it gave a dead peer, whose HELLO was read late, no time to expire',
  },
  {
    seed: 359_834_256_446,
    workload: 'soak',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    found: 'node: it dialled each earlier run of a rebooted machine twice a second for 30 s',
  },
  {
    seed: 359_834_256_565,
    workload: 'hostile',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 6,
    ms: 120_000,
    wifi: { standard: 'n', basicRateMbps: 6, broadcastLoss: 0.05 },
    found: 'node: the count before a goodbye was about an earlier HELLO, and confirmed too much',
  },
]

export const SEEDS: readonly KeptSeed[] = [
  ...BARE_SEEDS.map((seed) => ({ ...seed, bareNodes: true as const })),
]
