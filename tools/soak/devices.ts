/**
 * The sensor and the server of the soak of memory, each a process: `devices.js ROLE PORT KEY_FILE`.
 */

import { readFileSync } from 'node:fs'
import { createLyre, NetworkKey } from 'lyre'
import { callContext, defineService, methodOf, serve, use } from 'lyre/services'
import { serveWeb } from 'lyre/web'

/** How many calls of the sensor are open at a time. */
const BATCH = 500

const [role = '', port, keyFile = ''] = process.argv.slice(2)
const networkKey = NetworkKey.parse(readFileSync(keyFile, 'utf8'))
const lyre = createLyre({
  name: role,
  interface: '127.0.0.1',
  beaconPort: Number(port),
  networkKey,
})
lyre.join('SOAK')
lyre.values()
await lyre.start()
if (role === 'server') await runServer()
else await runSensor()

async function runServer(): Promise<void> {
  const handlers = {
    fail() {
      throw new Error('broken')
    },
    wait: () => new Promise((resolve) => callContext().signal.addEventListener('abort', resolve)),
    async *count() {
      yield* [1, 2, 3]
    },
  }
  serve(lyre, defineService<typeof handlers>('store'), handlers)
  let shoutCount = 0
  lyre.on('shout', () => shoutCount++)
  process.on('message', (message) => message === 'count' && process.send?.(shoutCount))
  process.send?.((await serveWeb(lyre, { port: 0 })).url)
}

async function runSensor(): Promise<void> {
  await lyre.waitForPeers(2, { group: 'SOAK' })

  // It lives as long as the program, as the signal of an application does.
  const { signal } = new AbortController()
  const call = (target: string, options: object = {}, ...args: unknown[]): Promise<unknown> => {
    const [service = '', method = ''] = target.split('.')
    return methodOf(use(lyre, defineService(service), { signal, ...options }), method)(...args)
  }

  const cancelled = (): Promise<unknown> => {
    const controller = new AbortController()
    setImmediate(() => controller.abort())
    return call('store.wait', { signal: controller.signal })
  }

  const failures: readonly ((index: number) => Promise<unknown>)[] = [
    (index) => call('store.fail', {}, { index, at: new Date() }),
    (index) => call(`store.missing${index}`),
    (index) => call(`absent${index}.read`, { findMs: 1 }),
    () => call('store.wait', { timeoutMs: 5 }),
    cancelled,
    () => call('store.fail', {}, () => {}),
    () => call('lamp.fail'),
    () => call('lamp.ignore', { timeoutMs: 5 }),
  ]

  const play = async (count: number): Promise<number> => {
    let failedCount = 0
    for (let first = 0; first < count; first += BATCH) {
      const calls: Promise<unknown>[] = []
      for (let index = first; index < Math.min(count, first + BATCH); index++) {
        lyre.shout('SOAK', `reading ${index} ${'x'.repeat(100)}`)
        if (index % 10 === 0) lyre.set(`key ${index % 70}`, { index })
        calls.push(failures[index % failures.length]!(index).catch(() => failedCount++))
      }
      for await (const _ of (await call('store.count')) as AsyncIterable<unknown>);
      await Promise.all([...calls, lyre.drained()])
    }
    return failedCount
  }

  process.on('message', async (count) => {
    if (typeof count === 'number') process.send?.(await play(count))
  })
  process.send?.('ready')
}
