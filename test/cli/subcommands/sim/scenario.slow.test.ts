/** `lyre sim FILE`. test/sim/sweeps/ has what it shares with check(). */

import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { ended, lyre, run, startCommand } from '../../../support/command.ts'
import { copyExample } from '../../../support/example-projects.ts'
import { newFolder } from '../../../support/folders.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { NEEDS_SIGNALS } from '../../../support/platform.ts'
import { RESTARTS, scenarioFile } from '../../../support/scenario-files.ts'

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url))

const sim = (...args) => lyre(['sim', ...args])

const guide = readFileSync(join(ROOT, 'docs/guide/testing.md'), 'utf8')
const reference = readFileSync(join(ROOT, 'docs/reference/testing.md'), 'utf8')

/** The block of code on a page that begins with this text. */
function blockOf(page, start) {
  return page.split(/```(?:js\n)?/).find((block) => block.startsWith(start))
}

function newProject(t) {
  const folder = newFolder(t)
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(ROOT, join(folder, 'node_modules/lyre'), 'junction')
  return folder
}

t.test(
  'the guide finds a bug in the project of lyre init, which passes with the fix',
  async (t) => {
    const folder = newFolder(t)
    const project = copyExample('starter', folder)
    const play = () => run(t, 'sim', '--project', project, '--seeds', '3..4', '--repro', folder)
    const file = join(folder, 'src/heater.ts')
    const heater = readFileSync(file, 'utf8') + blockOf(guide, 'import { existsSync')
    writeFileSync(file, heater)
    t.match(await play(), { code: 1, text: /heater threw SyntaxError.*\n +at .*heater\.ts:42:/ })

    const [, fix] = /With\s`(saveFile.*?)`\sin\splace/.exec(guide)
    const fixed = heater.replace(/writeFileSync\(.*?\)\)/, fix)
    writeFileSync(file, fixed)
    t.match(await play(), { code: 0 })
  },
)

t.test('the shop of the reference has its bug, and passes with the fix', async (t) => {
  const shop = blockOf(reference, '// shop.mjs')
  const [, fix] = /With\s``(.*?)``\sall\sseeds\spass/.exec(reference)
  const folder = newProject(t)
  const file = join(folder, 'shop.mjs')
  const play = () => sim(file, '--seeds', '1..10', '--repro', folder)
  writeFileSync(file, shop)
  const found = await play()
  t.equal(found.code, 1)
  t.match(found.errors, /^seed \d+ broke "sales are kept" at .*; examining it$/m)
  t.match(found.text, /power of store failed.*\n {2}at [\d.]+ s "sales are kept" was false/)
  writeFileSync(file, shop.replace(/appendFile\('sales', `.*`\)/, fix))
  t.match(await play(), { code: 0 })
})

t.test('--json lists the unreached timers of a run and of a sweep', async (t) => {
  const file = scenarioFile(t, { main: 'setInterval(() => {}, 3_600_000)' })
  for (const flag of ['--seed', '--seeds']) {
    const { lines } = await sim(file, flag, '1', '--json')
    const [{ sites, advice, ...rest }] = JSON.parse(lines.at(-1)).unreached
    t.same(rest, { program: 'node', kind: 'waiting', delayMs: 3_600_000 })
    t.match([sites[0], advice], [/scenario.mjs:4:/, /--minutes 61/])
  }
})

t.test('a repro file repeats its digest, also after the project has moved', async (t) => {
  const file = scenarioFile(t, { main: "console.log('hello', restarts)", checks: RESTARTS })
  const folder = join(dirname(file), 'repros')
  const { code, lines } = await sim(file, '--seeds', '1', '--json', '--repro', folder)
  const [failure, totals, ...rest] = lines.map((line) => JSON.parse(line))
  t.same([code, rest], [1, []])
  t.match(failure, {
    verdict: 'failed',
    seed: 1,
    check: 'one restart',
    shrunk: { isMinimal: true },
  })
  t.match(totals, {
    verdict: 'failed',
    failed: wholeList([1]),
    checks: { 'one restart': wholeList([1]) },
  })

  const moved = newFolder(t)
  cpSync(dirname(file), moved, { recursive: true })
  rmSync(file)
  const repro = join(moved, 'repros/repro-1.json')
  const again = await sim('replay', repro, '--until', '1h')
  t.equal(again.code, 1)
  t.match(again.text, `digest  ${failure.shrunk.digest}\n  file    the same as it says`)
  t.match(again.text, /\d s {2}node-\d: hello 2\n/, 'a single run shows what programs print')

  t.match(await sim('replay', failure.repro), { code: 2, errors: /name it with --scenario/ })
  const fixed = await sim('replay', failure.repro, '--scenario', scenarioFile(t, {}))
  t.match(fixed, { code: 0, text: /A replay that passes proves no fix/ })
})

t.test('an endless loop ends the sweep', async (t) => {
  const junit = join(newFolder(t), 'report.xml')
  const file = scenarioFile(t, { main: 'setTimeout(() => { for (;;); }, 1_500)' })
  const args = ['sim', file, '--faults', 'none', '--hang', '1s', '--jobs', '1', '--junit', junit]
  const { code, text } = await ended(startCommand(t, args))
  t.equal(code, 4)
  t.match(text, /^DIED {2}seed 1: it hangs/m)
  t.match(text, '1 of 100 seeds ran')
  t.match(readFileSync(junit, 'utf8'), '<error message="DIED  seed 1: it hangs')
})

t.test('an import that never ends is an error of the scenario', async (t) => {
  for (const [top, message] of [
    ['for (;;);', /while it is imported, it hangs/],
    ['await new Promise(() => {})', /while it is imported, it awaits a promise that nothing/],
  ]) {
    const hang = top.startsWith('for') ? ['--hang', '1s'] : []
    const args = ['sim', scenarioFile(t, { top }), '--jobs', '1', ...hang]
    t.match(await ended(startCommand(t, args)), { code: 2, errors: message })
  }
})

t.test('a program that fills the memory ends the sweep', async (t) => {
  const main = 'const all = []; setInterval(() => all.push(new Array(10_000).fill(0.5)), 1)'
  const args = ['sim', scenarioFile(t, { main }), '--faults', 'none', '--jobs', '1', '--hang', '1h']
  const command = startCommand(t, args, ['--max-old-space-size=100'])
  t.match(await ended(command), { code: 4, text: /DIED {2}seed 1: it ran out of memory/ })
})

t.test('Ctrl-C ends with what is known', NEEDS_SIGNALS, async (t) => {
  const junit = join(newFolder(t), 'report.xml')
  const file = scenarioFile(t, {})
  const command = startCommand(t, [
    'sim',
    file,
    '--seeds',
    '1..9999999',
    '--json',
    '--junit',
    junit,
  ])
  await command.next('"passed"')
  command.process.kill('SIGINT')
  const { code, lines } = await ended(command)
  t.equal(code, 130)
  const { verdict, ran } = JSON.parse(lines.at(-1))
  t.same([verdict, ran], ['interrupted', lines.length - 1])
  t.match(readFileSync(junit, 'utf8'), '<error message="it was interrupted"')
})

t.test('wrong usage ends with 2 and advice', async (t) => {
  const file = scenarioFile(t, {})
  for (const [args, message] of [
    [[file, '--nodes', '3'], /--nodes is for Lyre's own workloads/],
    [[file, '--seed', '1', '--faults', 'x'], /there is no fault x/],
    [[file, '--junit', join(file, 'report.xml')], /the JUnit report cannot be written/],
    [[file, file], /takes one argument/],
    [[dirname(file)], /is a folder/],
    [['repro-3.json'], /lyre sim replay repro-3\.json/],
  ]) {
    t.match(await sim(...args), { code: 2, errors: message })
  }
})

t.test('real files are in the JUnit report and the JSON, and fail with --strict', async (t) => {
  const junit = join(newFolder(t), 'report.xml')
  const file = scenarioFile(t, {
    top: "import { writeFileSync } from 'node:fs'",
    main: `writeFileSync(${JSON.stringify(`${junit}.note`)}, '')`,
  })
  const args = [file, '--seeds', '1', '--faults', 'none', '--junit', junit]
  const { code, lines } = await sim(...args, '--json')
  t.equal(code, 0)
  t.match(JSON.parse(lines.at(-1)).warnings, wholeList([/^node uses real files/]))
  t.match(readFileSync(junit, 'utf8'), /<skipped message="node uses real files/)
  t.match(await sim(...args, '--strict'), { code: 2 })
  t.match(readFileSync(junit, 'utf8'), /<error message="[^"]*node uses real files/)
})
