/** Many small things from one node to another. Both share this process, and both count. */

import type { Lyre } from 'lyre'
import { pino } from 'pino'
import { ALONE, type Build, type Door, usOf } from './door.ts'

const COUNT = 100_000
const READING = { room: 'cellar', celsius: 18.5, isOpen: true }

async function meet(build: Build): Promise<readonly [Lyre, Lyre]> {
  const { startLyre } = build.load<typeof import('lyre')>('.')
  const [one, other] = await Promise.all([startLyre(ALONE), startLyre(ALONE)])
  one.requirePeer({ uuid: other.uuid, endpoint: other.endpoint as string })
  await Promise.all([one.waitForPeers(1), other.waitForPeers(1)])
  return [one, other]
}

async function whisperAll(sender: Lyre, receiver: Lyre): Promise<void> {
  let count = 0
  const done = new Promise<void>((resolve) => {
    receiver.on('whisper', ({ content }) => {
      JSON.parse(Buffer.from(content[0] as Uint8Array).toString())
      if (++count === COUNT) resolve()
    })
  })
  for (let index = 0; index < COUNT; index++) {
    sender.whisper(receiver.uuid, JSON.stringify(READING))
    if (sender.congested()) await sender.drained()
  }
  await done
}

async function streamAll(build: Build, server: Lyre, client: Lyre): Promise<void> {
  const { defineService, serve, use } = build.load<typeof import('lyre/services')>('./services')
  const sensor = defineService<{ read(): AsyncIterable<typeof READING> }>('sensor')
  serve(server, sensor, {
    async *read() {
      for (let index = 0; index < COUNT; index++) yield READING
    },
  })
  for await (const _ of use(client, sensor).read());
}

const ITEMS: Door = {
  name: 'small items of a stream',
  baseline: 'whispers of JSON',
  async measure({ build, isBaseline }) {
    const nodes = await meet(build)
    const us = await usOf(() => (isBaseline ? whisperAll(...nodes) : streamAll(build, ...nodes)))
    await Promise.all(nodes.map((lyre) => lyre.stop()))
    return us / COUNT
  },
}

const RECORDS: Door = {
  name: 'logStream() to a collector',
  baseline: 'pino alone',
  async measure({ build, isBaseline }) {
    const logAll = async (logger: { info(fields: object, text: string): void }): Promise<void> => {
      for (let index = 0; index < COUNT; index++) {
        logger.info(READING, 'a reading')
        if (index % 100 === 0) await new Promise(setImmediate)
      }
    }
    if (isBaseline) return (await usOf(() => logAll(pino({}, { write() {} })))) / COUNT

    const { createCollector, logStream, startLyre } = build.load<typeof import('lyre')>('.')
    const network = { interface: '127.0.0.1', beaconPort: 20_000 + (process.pid % 10_000) }
    const collector = createCollector({ node: network })
    const met = new Promise((resolve) => collector.once('record', resolve))
    await collector.start()
    const lyre = await startLyre({ ...network, log: { level: 'info' } })
    await met
    const us = await usOf(async () => {
      await logAll(pino(logStream(lyre)))
      await lyre.stop()
      await collector.stop()
    })
    return us / COUNT
  },
}

export const STREAMS: readonly Door[] = [ITEMS, RECORDS]
