/**
 * Processes with small heaps: a short sample of `npm run soak -- memory`, and the longest messages.
 */

import { spawn } from 'node:child_process'
import t from 'tap'
import { MAIN } from '../../test/support/command.ts'
import { createNodes, freePort } from '../../test/support/nodes.ts'
import { memorySoak } from './memory.ts'

t.test('messages, values and failed calls leave nothing behind', async (t) => {
  const options = { count: 30_000, heapMb: 64, beaconPort: await freePort() }
  t.same(await memorySoak(options, (uses) => t.comment(JSON.stringify(uses))), [])
})

t.test(
  'the longest messages pass through a pipe whose heap is smaller than they are',
  async (t) => {
    const beaconPort = await freePort()
    const [ada] = await createNodes(t, ['ada'], { beaconPort })
    const flags = ['--interface', '127.0.0.1', '--port', String(beaconPort)]
    const pipe = spawn(process.execPath, ['--max-old-space-size=48', MAIN, 'pipe', ...flags], {
      env: {},
    })
    t.teardown(() => pipe.kill('SIGKILL'))

    let writtenBytes = 0
    const written = new Promise((resolve) =>
      pipe.stdout.on('data', ({ length }) => {
        writtenBytes += length
        if (writtenBytes > 6 * 60_000_000) resolve(true)
      }),
    )

    const [peer] = await ada.lyre.waitForPeers(1)
    pipe.stdin.write('{"waitForPeers":1}\n')

    const bytes = Buffer.alloc(60_000_000, '€ and text')
    for (const content of [bytes.toString(), { base64: bytes.toString('base64') }]) {
      pipe.stdin.write(`${JSON.stringify({ whisper: 'ada', content })}\n`)
      t.ok(bytes.equals((await ada.next('whisper')).content[0]))
    }

    ada.lyre.whisper(peer, new Uint8Array(60_000_000))
    t.ok(await written, 'each zero became six characters')
  },
)
