/** Processes that claim the same folder at the same time. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import t from 'tap'

const CONTENDER = `
  const { systemStorage } = await import(process.argv[1])
  const { closeSync, openSync, unlinkSync, writeFileSync } = await import('node:fs')
  const folder = systemStorage.folder(process.argv[2])
  const witness = process.argv[2] + '/witness'
  let hadCount = 0, sharedCount = 0
  for (const end = Date.now() + 1_500; Date.now() < end || hadCount === 0; ) {
    let release
    try { release = folder.claim() } catch { continue }
    hadCount++
    try { closeSync(openSync(witness, 'wx')) } catch { sharedCount++ }
    for (const until = performance.now() + 1; performance.now() < until; );
    try { unlinkSync(witness) } catch {}
    release()
    // Every other process dies while it holds the folder.
    if (hadCount % 2) try { writeFileSync(process.argv[2] + '/lyre.lock', '1 x', { flag: 'wx' }) } catch {}
  }
  console.log(JSON.stringify({ hadCount, sharedCount }))`

t.test('processes that claim a folder at once get it one after another', async (t) => {
  const path = t.testdir({})
  const source = new URL('../../../../src/host/system/disk.ts', import.meta.url).href
  const contend = async () => {
    const args = ['--import=tsx', '--input-type=module', '-e', CONTENDER, source, path]
    const child = spawn(process.execPath, args, { env: {}, stdio: ['ignore', 'pipe', 'inherit'] })
    let text = ''
    child.stdout.on('data', (bytes) => (text += bytes))
    await once(child, 'close')
    return JSON.parse(text) as { readonly hadCount: number; readonly sharedCount: number }
  }
  for (const { hadCount, sharedCount } of await Promise.all([contend(), contend(), contend()])) {
    t.ok(hadCount > 0, 'it had it')
    t.equal(sharedCount, 0, `and shared it none of ${hadCount} times`)
  }
})
