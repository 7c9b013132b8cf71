/** A thread that plays runs. Without the protection under test, V8 aborts this whole process. */

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { WorkerHandle } from '../../../sim/sweeps/worker-handle.ts'
import { newFolder } from '../../support/folders.ts'

const LEAK = `const kept = []
function leak() {
  for (let count = 0; count < 30; count++) kept.push(new Array(10_000).fill(0.5))
  setImmediate(leak)
}
leak()`

t.test('a thread that fills its heap ends alone, wherever the limit lies', async (t) => {
  const entry = join(newFolder(t), 'leak.mjs')
  writeFileSync(entry, LEAK)
  for (let heapMib = 24; heapMib <= 72; heapMib += 3) {
    const thread = new WorkerHandle({ entry, heapMib, bundled: new Map() })
    await t.rejects(thread.loaded, { message: 'it ran out of memory' }, `with ${heapMib} MiB`)
    await thread.end()
  }
})
