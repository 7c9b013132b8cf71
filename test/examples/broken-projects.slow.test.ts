/** `lyre sim` notices each way in which the starter or the cold store stops its work in silence. */

import { readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { run } from '../support/command.ts'
import { buildOnce, copyColdStore, copyExample } from '../support/example-projects.ts'
import { newFolder } from '../support/folders.ts'

const starter = buildOnce(copyExample('starter', newFolder(t)))
const coldStore = buildOnce(copyColdStore(newFolder(t)))

const SERVICES = "import { defineService, use } from 'lyre/services';"
const HTTP = "import { createServer } from 'node:http';"
const quietly = (work: string) => `void lyre.every(5_000, async () => { try { ${work} } catch {} })`
const append = (code: string) => [/$/, `\n${code}`]
/** Gives the heater two more handlers, which run unless a name is misspelt. */
const listen = ({ map = 'settings', pattern = 'target*', event = 'value' }) => ({
  heater: append(`const watched = ${map === 'settings' ? map : `await openMap(lyre, '${map}')`}
    watched.watch('${pattern}', function onSetting() {})
    lyre.on('${event}', function onValue() {})`),
})

/** Each has a project, the edits of its built files, and what the sweep has to say. */
const BREAKS = {
  'a misspelt key in want': [
    starter,
    { heater: ["want: ['temperature']", "want: ['temprature']"] },
    /heater subscribes to the key temprature at .*heater\.[jt]s:\d+/,
  ],
  'a misspelt name of a peer': [
    starter,
    {
      sensor: append(
        SERVICES +
          quietly("await use(lyre, defineService('heater'), { peer: 'pi-2' }).enable(true)"),
      ),
    },
    /sensor never succeeded with the call heater.enable\(\) .*pi-2/,
  ],
  'a misspelt service': [
    starter,
    { sensor: append(SERVICES + quietly("await use(lyre, defineService('heatre')).enable(true)")) },
    /heatre/,
  ],
  'a wait for a misspelt group': [
    starter,
    {
      sensor: append("lyre.join('SENSORS')"),
      heater: ['const live =', "await lyre.waitForPeers(1, { group: 'sensors' }); const live ="],
    },
    /pi-2\/heater never gets past the await at .*heater\.[jt]s:\d+/,
  ],
  'a misspelt group of shouts': [
    starter,
    { heater: append("lyre.on('shout', regulate).join('ALRAMS')") },
    /heater subscribes to the group ALRAMS/,
  ],
  'a misspelt map': [
    starter,
    listen({ map: 'setings' }),
    /never called: .*heater\.js:\d+ \(onSetting\)$/m,
  ],
  'a misspelt pattern': [
    starter,
    listen({ pattern: 'targets*' }),
    /never called: .*heater\.js:\d+ \(onSetting\)$/m,
  ],
  'a misspelt event': [
    starter,
    listen({ event: 'values' }),
    /never called: .*\(enable\), \S*heater\.js:\d+ \(onValue\)$/m,
  ],
  'a server that listens only on localhost': [
    starter,
    {
      heater: append(`${HTTP} createServer((_, answer) => answer.end()).listen(80, 'localhost')`),
      sensor: append(quietly("await fetch('http://pi-2')")),
    },
    /sensor never succeeded .* because heater listens only on localhost/,
  ],
  'a misspelt path of a URL': [
    starter,
    {
      heater: append(
        `${HTTP} createServer(({ url }, answer) => answer.writeHead(url === '/up' ? 200 : 404).end()).listen(80)`,
      ),
      sensor: append(quietly("await fetch('http://pi-2/pu')")),
    },
    /GET http:\/\/pi-2\/pu .*status 404/,
  ],
  'a missing variable that ends a program': [
    coldStore,
    { logger: ['const lyre =', 'if (!process.env.FOLDER) process.exit(0); const lyre ='] },
    /^FAILED.*pi-3\/logger keeps ending right after its start at .*logger\.[jt]s:\d+/ms,
  ],
  'a missing variable with a URL': [
    coldStore,
    { alarm: append(quietly("await fetch(process.env.PING_URL ?? '')")) },
    /alarm never succeeded with the request GET without a URL/,
  ],
  'a swallowed error of a probe': [
    coldStore,
    {
      sensor: [
        "async () => live.set('temperature', await readCelsius())",
        "async () => { try { live.set('temperature', await readCelcius()) } catch {} }",
      ],
    },
    /compressor subscribes to the key temperature/,
  ],
  'a wait that times out in each round': [
    coldStore,
    {
      compressor: [
        'void lyre.every(1_000, () => {',
        'void lyre.every(1_000, async () => { if (!(await lyre.waitForPeers(9, { timeoutMs: 500 }).catch(console.error))) return;',
      ],
    },
    /^FAILED.*compressor had an error without a fault at .*of 9 peers/ms,
  ],
  'a promise that nothing resolves': [
    coldStore,
    { alarm: ['const wellAt =', 'await new Promise(() => {}); const wellAt ='] },
    /alarm never gets past the await at .*alarm\.[jt]s:\d+/,
  ],
}

async function simulate(t, file: string) {
  const flags = ['--seeds', '1..3', '--strict', '--fail-on-errors', '--shrink', '0', '--jobs', '1']
  const repro = ['--repro', dirname(file)]
  return (await run(t, 'sim', '--project', file, ...flags, ...repro)).text
}

for (const [name, [file, edits, expected]] of Object.entries(BREAKS)) {
  t.test(`a sweep points to ${name}`, async (t) => {
    for (const [program, [before, after]] of Object.entries(edits)) {
      const path = join(dirname(file), `dist/${program}.js`)
      const code = readFileSync(path, 'utf8')
      t.teardown(() => writeFileSync(path, code))
      writeFileSync(path, code.replace(/^\/\/# sourceMappingURL.*/m, '').replace(before, after))
    }
    t.match(await simulate(t, file), expected)
  })
}

t.test('the projects as they are get a line for each program, and no warning', async (t) => {
  t.match(
    await simulate(t, starter),
    /^PASSED .* 3 passed\n {2}sensor .* values\n {2}heater .*\n {2}never called: \S+, \S+ \(enable\)\n {2}\d\d:/m,
  )
  t.notMatch(await simulate(t, coldStore), /never worked|warning/)
})
