// How soon nodes notice that a peer is gone, and how often they dial it afterwards.

import type { Situations } from '../field.ts'
import { keepBusy, runCron, savePower, startHub } from '../neighbours.ts'
import { Zyre } from '../zyre.ts'

export const DEATHS: Situations = {
  /** A process is killed, and its supervisor starts it again ten seconds later. */
  'killed-process': {
    seedCount: 20,
    async play(field) {
      const { simulation } = field
      const nodes = await field.startMany(6)
      const victim = await field.start({}, { machine: 'pi' })
      await field.settle()
      simulation.crash(victim, { by: 'kill' })
      const noticeMs = await field.notice(nodes, [victim])
      await simulation.run(10_000)
      const meetMs = await field.meet([await field.start({}, { machine: 'pi' })], nodes)
      return { noticeMs, meetMs, dials: field.dials }
    },
  },

  /** One station loses power, on a WiFi where others sleep. */
  'station-loses-power': {
    seedCount: 10,
    world: { wifi: 'n' },
    async play(field) {
      const nodes = await field.startMany(8)
      const victim = await field.start()
      savePower(field, nodes)
      await field.settle()
      field.simulation.crash(victim)
      const noticeMs = await field.notice(nodes, [victim])
      await field.simulation.run(60_000)
      return { noticeMs, dials: field.dials, exits: field.exits }
    },
  },

  /**
   * Fourteen machines lose power together, while the only other peer of a desk computes for seconds
   * again and again.
   */
  'hall-loses-power': {
    seedCount: 6,
    async play(field) {
      const desk = await field.start()
      const busy = await field.start()
      const hall = await field.startMany(14)
      await field.settle()
      for (const node of hall) field.simulation.crash(node)
      keepBusy(field, busy)
      return { noticeMs: await field.notice([desk], hall) }
    },
  },

  'zyre-loses-power': {
    seedCount: 10,
    world: { fidelity: 'wire' },
    async play(field) {
      const nodes = await field.startMany(4)
      const zyre = await new Zyre(field).start()
      await field.settle()
      field.simulation.cutPower(zyre.machine)
      const noticeMs = await field.notice(nodes, [zyre])
      return { noticeMs, dials: field.dials }
    },
  },

  /** Each minute, a job finds five nodes by their beacons and says goodbye. */
  'cron-with-beacons': {
    seedCount: 4,
    async play(field) {
      const nodes = await field.startMany(5)
      await field.settle()
      const runCount = 5
      let meetMs = 0
      let noticeMs = 0
      await runCron(field, { runCount }, async (job) => {
        meetMs += (await field.meet([job], nodes)) / runCount
        await field.simulation.run(2_000)
        const stopped = job.stop()
        noticeMs += (await field.notice(nodes, [job])) / runCount
        await field.simulation.runUntil(stopped)
      })
      return { meetMs, noticeMs, dials: field.dials }
    },
  },

  /** The same by gossip, which remembers a job for longer than it lives. */
  'cron-with-gossip': {
    seedCount: 4,
    async play(field) {
      const { gossip } = await startHub(field)
      await field.startMany(2, gossip)
      await field.settle()
      await runCron(field, { runCount: 10, options: gossip }, () => field.simulation.run(2_000))
      return { dials: field.dials }
    },
  },
}
