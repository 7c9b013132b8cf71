/** The guide's file for pm2, with the real pm2. Its daemon has a home and a machine of its own. */

import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import t, { type Test } from 'tap'
import type { Line } from '../support/child.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { Network } from './network.ts'

const PM2 = resolve('test/network/pm2/node_modules/pm2/bin/pm2')
const PAGE = readFileSync('docs/guide/your-app.md', 'utf8')
const [RECIPE] = /\/\/ ecosystem\.config\.cjs\n[^`]*/.exec(PAGE)

/** Runs a program as the recipe's main.mjs, on a machine that has only loopback so far. */
function startWithPm2(t: Test, body: string) {
  const folder = newFolder(t)
  const logs = join(folder, 'pm2/logs')
  for (const path of [logs, join(folder, 'node_modules')]) mkdirSync(path, { recursive: true })
  symlinkSync(resolve('.'), join(folder, 'node_modules/lyre'))
  writeFileSync(join(folder, 'ecosystem.config.cjs'), RECIPE)
  writeFileSync(join(folder, 'main.mjs'), `import { startLyre } from 'lyre'\n${body}`)

  const network = new Network(t)
  const machine = network.machine('shop')
  const variables = [`PM2_HOME=${join(folder, 'pm2')}`, 'PM2_DISABLE_VERSION_CHECK=true']
  const pm2 = [`--chdir=${folder}`, ...variables, process.execPath, PM2]
  machine.startTree('env', ...pm2, 'start', 'ecosystem.config.cjs', '--no-daemon')
  const output = (): string =>
    readdirSync(logs)
      .map((name) => readFileSync(join(logs, name), 'utf8'))
      .join('')
  return {
    output,
    plug: () => machine.plug(network.segment('lan'), { name: 'wlan0', address: '10.0.0.5/24' }),
    prints: (part: string, count = 1): Promise<void> =>
      eventually(part, () => output().split(part).length > count),
    stop: (): string => machine.run('env', ...pm2, 'stop', 'shop'),
    app: (): Line => JSON.parse(machine.run('env', ...pm2, 'jlist'))[0].pm2_env,
  }
}

t.test('pm2 starts a program again whose top level has rejected', async (t) => {
  const { prints, app } = startWithPm2(
    t,
    `await startLyre({ interface: '127.0.0.1', searchMs: 100 })
    console.log('the node runs')
    await Promise.reject(new Error('the lamp is missing'))`,
  )
  await prints('the node runs', 2)
  t.ok(app().restart_time >= 1)
})

t.test('a program that starts before its interface waits for it, without a restart', async (t) => {
  const { plug, prints, app } = startWithPm2(
    t,
    `const lyre = await startLyre({ interface: 'wlan0', searchMs: 100 })
    console.log('the node runs at', lyre.endpoint)`,
  )
  await prints('the node waits for it')
  plug()
  await prints('the node runs at tcp://10.0.0.5:')
  t.match(app(), { status: 'online', restart_time: 0 })
})

t.test('pm2 lets a stop take longer than its usual 1.6 s, and spares the children', async (t) => {
  const { output, prints, stop } = startWithPm2(
    t,
    `import { spawn } from 'node:child_process'
    import { once } from 'node:events'
    const lyre = await startLyre({ interface: '127.0.0.1', searchMs: 100 })
    const child = spawn('sh', ['-c', 'read order; sleep 2'])
    const ended = once(child, 'exit')
    process.once('SIGINT', async () => {
      child.stdin.end('finish\\n')
      console.log('the child has ended with', (await ended)[0])
      await lyre.stop()
    })
    console.log('the node runs')`,
  )
  await prints('the node runs')
  stop()
  await prints('the child has ended')
  t.match(output(), 'the child has ended with 0\n')
})
