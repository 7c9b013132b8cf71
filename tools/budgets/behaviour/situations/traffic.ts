// What arrives of messages and log records, and how much air a network needs.

import type { Lyre } from 'lyre'
import type * as Services from 'lyre/services'
import type { Situations } from '../field.ts'
import { keepBusy, runCron, savePower } from '../neighbours.ts'
import { pollEachSecond } from '../polling.ts'
import { Logbook, talk } from '../talk.ts'

const LOGGING = { log: { level: 'info' } } as const

export const TRAFFIC: Situations = {
  /**
   * A hundred stations share the air for half a minute, and have nothing to say. Some of them
   * sleep.
   */
  'hundred-idle': {
    seedCount: 1,
    world: { wifi: 'n' },
    async play(field) {
      const nodes: Lyre[] = []
      while (nodes.length < 100) {
        nodes.push(await field.start())
        await field.simulation.run(500)
      }
      await field.meet(nodes)
      savePower(field, nodes)
      await field.settle(10_000)
      field.takeAirtimeMs()
      await field.simulation.run(30_000)
      return { airtimeMs: field.takeAirtimeMs(), dials: field.dials, exits: field.exits }
    },
  },

  /**
   * Four of twelve stations talk. Some sleep, one has a weak signal, and one computes for seconds.
   */
  'mixed-chat': {
    seedCount: 12,
    world: { wifi: { broadcastLoss: 0.1 } },
    async play(field) {
      const nodes = await field.startMany(12)
      savePower(field, nodes)
      field.simulation.setMachine(nodes[10]!, { wifiRateMbps: 6 })
      await field.settle()
      field.takeAirtimeMs()
      keepBusy(field, nodes[11]!)
      const pace = { count: 60, intervalMs: 500 }
      const heard = await talk(field, { speakers: nodes.slice(0, 4), listeners: nodes }, pace)
      return { ...heard, dials: field.dials, exits: field.exits, airtimeMs: field.takeAirtimeMs() }
    },
  },

  /**
   * A Pi whose WiFi saves power logs 500 records a second for 30 s, which its link carries easily.
   */
  'sleepy-pi-logs': {
    seedCount: 2,
    world: { wifi: 'n' },
    async play(field) {
      const logbook = new Logbook(field)
      const pi = await field.start(LOGGING)
      savePower(field, [pi])
      await logbook.startCollector()
      await field.settle()
      await logbook.write([pi], { count: 15_000, intervalMs: 2 })
      return { lostRecords: await logbook.countLost() }
    },
  },

  /** A panel calls a Pi each second. For 5 s a minute, the Pi logs more than its WiFi carries. */
  'panel-calls-in-log-flood': {
    seedCount: 1,
    world: { wifi: 'n' },
    async play(field) {
      const { defineService, serve, use } = field.load<typeof Services>('lyre/services')
      const door = defineService<{ lock(): boolean }>('door')
      const pi = await field.start(LOGGING)
      const panel = await field.start()
      const collector = await new Logbook(field).startCollector()
      serve(pi, door, { lock: () => true })
      field.simulation.setMachine(pi, { wifiRateMbps: 6.5 })
      await field.settle()

      // Large records keep the run short. The losses grow if the logs leave the link idle.
      const text = 'x'.repeat(3_800)
      let lostRecords = 0
      collector.on('record', ({ record }) => {
        if (record.text === text) lostRecords--
      })
      pi.every(100, () => {
        if (field.simulation.now % 60_000 < 55_000) return
        lostRecords += 25
        for (let count = 0; count < 25; count++) pi.log('info', text)
      })

      const remote = use(panel, door)
      const figures = await pollEachSecond(field, panel, () => remote.lock().catch(() => false))
      return { ...figures, lostRecords }
    },
  },

  /** Eight stations log five records a second, while their collector is off for 20 s. */
  'collector-restarts': {
    seedCount: 6,
    world: { wifi: 'n' },
    async play(field) {
      const logbook = new Logbook(field)
      const nodes = await field.startMany(8, LOGGING)
      const write = () => logbook.write(nodes, { count: 100, intervalMs: 200 })
      savePower(field, nodes)
      await logbook.startCollector()
      await field.settle()
      field.takeAirtimeMs()
      await write()
      field.simulation.cutPower('desk')
      await write()
      await logbook.startCollector()
      await write()
      return { lostRecords: await logbook.countLost(), airtimeMs: field.takeAirtimeMs() }
    },
  },

  /** Each minute, a job logs 100 records right after its start, and exits a second later. */
  'cron-logs': {
    seedCount: 4,
    async play(field) {
      const logbook = new Logbook(field)
      await field.startMany(2, LOGGING)
      await logbook.startCollector()
      await field.settle()
      await runCron(field, { runCount: 5, options: LOGGING }, (job) =>
        logbook.write([job], { count: 100, intervalMs: 10 }),
      )
      return { lostRecords: await logbook.countLost(), dials: field.dials }
    },
  },
}
