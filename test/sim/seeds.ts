/** Runs that once found a fault. Tests repeat all of them. */

import type { RunOptions } from '../../sim/index.ts'

/** A run, and the fault that it found. Without `wifi`, it has cables. */
export type KeptSeed = RunOptions & { readonly found: string }

const MS = 150_000
/** The swarm of the time when most of these were found. Newer kinds of faults would change these runs. */
const FIRST = 'swarm,drift=0,descriptors=0,powersave=0,stutter=0,throws=0,reader=0'

export const SEEDS: readonly KeptSeed[] = [
  {
    seed: 10,
    faults: FIRST,
    fidelity: 'wire',
    nodes: 8,
    ms: MS,
    found:
      'simulator: data that a side had sent before it closed arrived after a reset, with a gap',
  },
  {
    seed: 9,
    faults: FIRST,
    fidelity: 'message',
    nodes: 8,
    ms: MS,
    found: 'node: a peer whose endpoint swallows dials was not forgotten (harmony.md 6.3)',
  },
  {
    seed: 51,
    faults: FIRST,
    fidelity: 'message',
    nodes: 8,
    ms: MS,
    found: 'node: a stopped node confirmed messages that it did not emit (harmony.md 6.5)',
  },
  {
    seed: 6,
    faults: FIRST,
    fidelity: 'wire',
    nodes: 8,
    ms: MS,
    found: 'node: a stopped node confirmed messages that it did not emit (harmony.md 6.5)',
  },
  {
    seed: 108,
    faults: FIRST,
    workload: 'rolling',
    fidelity: 'wire',
    nodes: 8,
    ms: MS,
    found: 'node: a stopped node confirmed messages that it did not emit (harmony.md 6.5)',
  },
  {
    seed: 20_210,
    faults: FIRST,
    workload: 'soak',
    fidelity: 'wire',
    nodes: 10,
    ms: 480_000,
    found:
      'node: a dial that nobody answered kept it from where a HELLO said the peer is (harmony.md 2.6)',
  },
  {
    seed: 30_119,
    faults: FIRST,
    workload: 'soak',
    fidelity: 'wire',
    nodes: 10,
    ms: 480_000,
    found:
      'node: a dial from before it was there kept it from a peer whose HELLO had come (harmony.md 2.6)',
  },
  {
    seed: 30_219,
    faults: FIRST,
    workload: 'soak',
    fidelity: 'wire',
    nodes: 10,
    ms: 480_000,
    found:
      'node: it probed a peer repeatedly because of a single beacon of another node (harmony.md 2.10)',
  },
  {
    seed: 40_146,
    faults: FIRST,
    workload: 'sleepers',
    fidelity: 'message',
    nodes: 10,
    ms: 480_000,
    found: 'simulator: a connection that a node had not seen yet outlived its stop',
  },
  {
    seed: 70_031,
    fidelity: 'wire',
    nodes: 10,
    ms: 360_000,
    found: 'simulator: a process was put to sleep at the very instant at which it was woken',
  },
  {
    seed: 80_372,
    workload: 'soak',
    faults: 'portreuse,move,crash',
    fidelity: 'wire',
    nodes: 10,
    ms: 360_000,
    found:
      'node: a dial to a former node delayed the one that says HELLO from the same endpoint (harmony.md 2.10)',
  },
  {
    seed: 90_513,
    workload: 'soak',
    faults: 'portreuse,crash,drift',
    fidelity: 'wire',
    nodes: 10,
    ms: 360_000,
    found:
      'node: the HELLO of a crashed node delayed the one that says HELLO from the same endpoint (harmony.md 2.10)',
  },
  {
    seed: 202_611_271_109,
    workload: 'soak',
    fidelity: 'wire',
    nodes: 10,
    ms: 360_000,
    found:
      'node: a connection that was not open yet was asked for a confirmation, and then never again',
  },
  {
    seed: 26,
    workload: 'roam',
    faults: 'none',
    fidelity: 'message',
    nodes: 8,
    ms: 300_000,
    found: 'node: a peer that had been probed once was not probed again for half a minute',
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
    seed: 202_611_280_025,
    workload: 'flap',
    fidelity: 'message',
    ms: 360_000,
    found: 'node: a connection that arrived while the node slept had twice the time for its HELLO',
  },
  {
    seed: 1_061,
    workload: 'roam',
    fidelity: 'message',
    nodes: 8,
    ms: 240_000,
    found: 'node: messages waited longer for a peer that crashed than for one that expired',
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
    seed: 675,
    workload: 'sealed',
    faults: 'swarm',
    fidelity: 'wire',
    nodes: 5,
    ms: 60_000,
    found: 'node: encrypted data that was changed on its way ended the contact (curve.md 6.6)',
  },
  {
    seed: 341,
    workload: 'sealed',
    fidelity: 'message',
    ms: 180_000,
    wifi: { standard: 'n', basicRateMbps: 24, broadcastLoss: 0.05 },
    found: 'judge: on WiFi, a radio that sleeps for seconds also delays a goodbye',
  },
  {
    seed: 30_035,
    workload: 'roam',
    fidelity: 'message',
    nodes: 5,
    ms: 120_000,
    found: 'node: a peer that was here counted as unreachable for good',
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
    seed: 200_962,
    workload: 'sealed',
    faults: 'swarm',
    fidelity: 'message',
    nodes: 14,
    ms: 120_000,
    found: 'node: a peer that it had forgotten counted an earlier HELLO, and missed a group',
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
]
