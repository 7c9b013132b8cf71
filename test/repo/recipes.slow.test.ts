/**
 * The short recipes of the guide do what their pages say. Those for pm2 and chrony run in
 * test/network/.
 */

import { execFile } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import t from 'tap'
import { Simulation } from '../../sim/index.ts'
import { createNetworkKey, type Lyre, text } from '../../src/index.ts'
import { createProject } from '../cli/subcommands/dev/project-folder.ts'
import { MAIN, run, startCommand } from '../support/command.ts'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { freePort } from '../support/nodes.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'

const LYRE = JSON.stringify(join(MAIN, '../../index.js'))
const AsyncFunction = (async () => {}).constructor as FunctionConstructor

/** The block of code on a page that contains a text. */
function blockOf(path: string, part: string): string {
  const page = readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
  const blocks = Array.from(page.matchAll(/^```\w+\n(.*?)^```$/gms), ([, block]) => block)
  const block = blocks.find((block) => block.includes(part))
  if (block === undefined) throw new Error(`${path} has no block with ${part}`)
  return block
}

/** Runs a block with these variables in place of its imports. */
function runBlock(block: string, given: Record<string, unknown>): Promise<unknown> {
  const body = block.replaceAll(/^import .*/gm, '')
  return new AsyncFunction(...Object.keys(given), body)(...Object.values(given))
}

/**
 * Plays the cue with a player for each latency.
 * @returns what they print, and when.
 */
async function playCue(latenciesMs: readonly number[]) {
  const simulation = new Simulation({ seed: 1 })
  const printed: { line: string; at: number }[] = []
  const console = { log: (line: string) => printed.push({ line, at: simulation.now }) }
  const conductor = simulation.createLyre()
  const players = latenciesMs.map(() => simulation.createLyre())
  const launch = (name: string, lyre: Lyre): Promise<unknown> => {
    const block = blockOf('docs/guide/raspberry-pi.md', `// ${name}`)
    return simulation.runUntil(runBlock(block, { startLyre: () => lyre, text, console }))
  }

  await simulation.runUntil(Promise.all([conductor, ...players].map((lyre) => lyre.start())))
  for (const player of players) await launch('player.mjs', player)
  await simulation.runUntil(() => conductor.peersInGroup('CUE').length === players.length)
  for (const [index, latencyMs] of latenciesMs.entries())
    simulation.setLink(conductor, players[index], { latencyMs })
  await launch('conductor.mjs', conductor)
  await simulation.run(5_000)
  await simulation.stop()
  return printed
}

t.test('players start together, although the cue reaches them at different times', async (t) => {
  const [near, far] = await playCue([1, 200])
  t.strictSame([near.line, far.line], ['play', 'play'])
  t.ok(Math.abs(near.at - far.at) <= 2, `at ${near.at} and ${far.at} ms`)
})

t.test('a player that gets the cue after its time does not play', async (t) => {
  const lines = (await playCue([1, 1_100])).map(({ line }) => line)
  t.strictSame(lines, ['play', 'the cue came too late'])
})

t.test('the list of peers keeps a machine that has rebooted to another address', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  const lyre = simulation.createLyre()
  const block = blockOf('docs/guide/guarantees.md', 'const online')
  const online = (await runBlock(`${block}return online`, { lyre })) as Map<string, string>
  const former = simulation.createLyre({ name: 'sensor' })
  await simulation.runUntil(Promise.all([lyre.start(), former.start()]))
  await simulation.runUntil(() => online.size === 1)

  simulation.crash(former)
  const rebooted = simulation.createLyre({ name: 'sensor' })
  await simulation.runUntil(rebooted.start())
  await simulation.run(1_000)
  t.strictSame([...online.values()], ['sensor', 'sensor'])
  await simulation.run(40_000)
  t.strictSame([...online], [[rebooted.uuid, 'sensor']])
  await simulation.stop()
})

t.test('the collector of a project saves what another machine logs', NEEDS_SIGNALS, async (t) => {
  const recipe = JSON.parse(blockOf('docs/guide/logs.md', '// lyre.jsonc').replace(/\/\/ .*/g, ''))
  const settings = {
    ...recipe,
    programs: { ...recipe.programs, oven: { run: 'oven.js' } },
    machines: { ...recipe.machines, 'pi-1': { programs: ['oven'] } },
  }
  const { project } = createProject(t, settings, {
    'oven.js': `require(${LYRE}).startLyre().then((lyre) => lyre.log('info', 'the oven is on'))`,
  })
  startCommand(t, ['dev', '--project', project.file, '--with', 'collector'])

  const logs = join(dirname(project.file), 'logs')
  const show = async (): Promise<string> => (await run(t, 'log', 'show', logs)).text
  await eventually('the record is saved', async () => (await show()).includes('the oven is on'))
  t.match(await show(), /pi-1\/oven +info +text +the oven is on/)
})

t.test(
  'under the Compose file, a node has the key and keeps its state in the volume',
  async (t) => {
    const compose = blockOf('docs/guide/your-app.md', '# compose.yaml')
    const setting = (name: string): string => RegExp(`${name}: (.*)`).exec(compose)[1]
    // A folder stands for the container. Compose mounts each secret in /run/secrets.
    const container = newFolder(t)
    const volume = join(container, /'\.:(.*)'/.exec(setting('volumes'))[1])
    const secret = join(container, 'run/secrets', setting('secrets').slice(1, -1))
    for (const folder of [volume, dirname(secret)]) mkdirSync(folder, { recursive: true })
    writeFileSync(secret, (await createNetworkKey()).format(), { mode: 0o600 })
    const options = { interface: '127.0.0.1', beaconPort: await freePort(), state: 'state' }
    writeFileSync(
      join(volume, 'main.mjs'),
      `import { createRequire } from 'node:module'
    const { startLyre } = createRequire(import.meta.url)(${LYRE})
    const lyre = await startLyre(${JSON.stringify(options)})
    console.log(lyre.isSealed)
    await lyre.stop()`,
    )

    const [, ...args] = JSON.parse(setting('command').replaceAll("'", '"'))
    const { stdout } = await promisify(execFile)(process.execPath, args, {
      cwd: join(container, setting('working_dir')),
      env: { ...process.env, LYRE_KEY_FILE: join(container, setting('LYRE_KEY_FILE')) },
    })
    t.equal(stdout, 'true\n')
    t.ok(readdirSync(join(volume, 'state')).includes('lyre-identity.json'))
  },
)
