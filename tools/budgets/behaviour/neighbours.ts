// The odd members of a crowd, which ordinary nodes have to live with.

import type { Lyre, LyreOptions } from 'lyre'
import type { Field } from './field.ts'

const GOSSIP_PORT = 5671

/**
 * Starts a gossip hub.
 * @returns it, and the options with which other nodes use it in place of beacons.
 */
export async function startHub(field: Field): Promise<{ hub: Lyre; gossip: LyreOptions }> {
  const hub = await field.start({ beacon: false, gossipBind: `tcp://*:${GOSSIP_PORT}` })
  const gossipConnect = `tcp://${field.simulation.node(hub).address}:${GOSSIP_PORT}`
  return { hub, gossip: { beacon: false, gossipConnect } }
}

/**
 * Starts a node that can only dial out, as behind NAT: it announces an address at which no machine
 * answers.
 */
export function startBehindNat(field: Field, options: LyreOptions): Promise<Lyre> {
  const { nodes } = field.simulation
  const network = nodes[0]!.address.split('.', 2).join('.')
  return field.start({ ...options, advertise: `tcp://${network}.250.${nodes.length}:50000` })
}

/** Lets the WiFi of every third node sleep for 200 ms at a time. */
export function savePower(field: Field, nodes: readonly Lyre[]): void {
  for (const [index, node] of nodes.entries()) {
    if (index % 3 === 0) field.simulation.setMachine(node, { powerSaveMs: 205 })
  }
}

/**
 * From now on, the program of this node computes for 7 s in every 12 s. That is long enough to look
 * silent.
 */
export function keepBusy(field: Field, node: Lyre): void {
  const { simulation } = field
  const compute = () => {
    simulation.pause(node)
    simulation.schedule(7_000, () => simulation.resume(node))
  }
  compute()
  field.every(12_000, compute)
}

/** Lets cron start a job on one machine each minute. The job stops when `work` is done. */
export async function runCron(
  field: Field,
  { runCount, options = {} }: { readonly runCount: number; readonly options?: LyreOptions },
  work: (job: Lyre) => Promise<void>,
): Promise<void> {
  const { simulation } = field
  for (let run = 0; run < runCount; run++) {
    const nextAt = simulation.now + 60_000
    const job = await field.start(options, { machine: 'cron' })
    await work(job)
    await simulation.runUntil(job.stop())
    await simulation.run(Math.max(0, nextAt - simulation.now))
  }
}
