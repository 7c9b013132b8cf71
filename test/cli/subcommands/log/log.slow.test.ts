/** A collector that is killed repeatedly. */

import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import t from 'tap'
import type { LogLine } from '../../../../src/index.ts'
import { startChild } from '../../../support/child.ts'
import { callChild, lyre, MAIN, startCommand } from '../../../support/command.ts'
import { newFolder } from '../../../support/folders.ts'
import { eventually } from '../../../support/heard.ts'
import { entryOf } from '../../../support/log.ts'
import { savedIn, village } from '../../../support/log-village.ts'
import type { Logger } from '../../../support/logger.ts'

function textsOf(lines: readonly LogLine[], { lyre }: Logger): string[] {
  return lines.flatMap((line) =>
    line.event === 'record' && line.node.uuid === lyre.uuid ? [line.record.text] : [],
  )
}

t.test('a collector killed under load loses only a part of its last line', async (t) => {
  const { network, kitchen, cellar } = await village(t)
  const folder = newFolder(t)
  const args = ['log', ...network, '--save', folder, '--rotate-size', '4k', '--json']

  let isOver = false
  // At most as many records of each level as the ring holds until the next collector connects.
  const load = (async () => {
    while (!isOver) {
      if (cellar.sender.diagnostics().records < 3_500) {
        kitchen.say(1)
        cellar.say(2)
      }
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
  })()

  for (const count of [300, 600, 900]) {
    const log = startChild(t, MAIN, args)
    await eventually('it has saved much', () => log.heard.items.length > count)
    log.kill('SIGKILL')
    await log.exited

    const saved = new Set(savedIn(t, folder).map((line) => JSON.stringify(line)))
    const shown = log.heard.items.filter(({ event }) => event === 'record')
    const lost = shown.filter((line) => !saved.has(JSON.stringify(line)))
    t.ok(shown.length > count / 2)
    t.same(lost, [], 'what was shown was saved')
  }

  isOver = true
  await load
  kitchen.say(1)
  cellar.say(1)

  const last = callChild(t, args)
  const counts = [kitchen, cellar].map(({ sender }) => sender.diagnostics().records)
  await eventually('all is there', () => {
    const lines = savedIn(t, folder)
    return [kitchen, cellar].every(
      (logger, index) => new Set(textsOf(lines, logger)).size === counts[index],
    )
  })
  last.kill('SIGTERM')
  t.equal(await last.exited, 0)
  t.ok(readdirSync(folder).length > 5, 'in many files')

  const { code, lines, errors } = await lyre(['log', 'query', folder, '--json'])
  t.equal(code, 0)
  t.equal(errors, '')
  const told = lines.map((line) => JSON.parse(line) as LogLine)
  for (const [index, logger] of [kitchen, cellar].entries()) {
    const { name } = logger.lyre
    const all = Array.from({ length: counts[index] ?? 0 }, (_, index) => `${name} ${index + 1}`)
    t.strictSame(textsOf(told, logger), all, 'each record once, in order')
  }
  t.same(
    told.filter(({ event }) => event !== 'record'),
    [],
    'and nothing is missing',
  )
})

t.test('a collector whose output is not read says so, and ends with 0', async (t) => {
  const { network, kitchen } = await village(t)
  const folder = newFolder(t)
  const log = startCommand(t, ['log', ...network, '--save', folder, '--json'])
  await log.next('"start"')
  log.process.stdout?.pause()
  for (let count = 0; count < 500; count++) kitchen.sender.log(entryOf('x'.repeat(1_500)))
  await eventually('all is saved', () => savedIn(t, folder).length === 500)
  log.process.kill('SIGTERM')
  await once(log.process, 'exit')
  t.equal(await log.exited, 0)
  t.match(log.errors, /the output is not being read.*everything is saved/)
})
