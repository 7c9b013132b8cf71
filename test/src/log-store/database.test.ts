/** Databases of logs, with each version of Node.js that has SQLite. */

import { spawnSync } from 'node:child_process'
import { chmodSync, copyFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { lineOf } from '../../../src/node/log/lines.ts'
import { lyre, MAIN } from '../../support/command.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { EPOCH } from '../../support/log.ts'
import { gapLine, recordLine } from '../../support/log-lines.ts'
import { NEEDS_MODES } from '../../support/platform.ts'

const SAMPLES = fileURLToPath(new URL('../../fixtures/samples/', import.meta.url))
/**
 * Root gives up its right to write everywhere. Another user might be unable to read the project or
 * to run this Node.js.
 */
const OBEYING_MODES =
  process.getuid?.() === 0 && process.platform === 'linux'
    ? ['setpriv', '--bounding-set=-dac_override', '--inh-caps=-dac_override']
    : []

const { LYRE_OTHER_NODEJS = '' } = process.env
/** The versions of Node.js in LYRE_OTHER_NODEJS that run here and have SQLite without a flag. */
const commands = [process.execPath, ...LYRE_OTHER_NODEJS.split('\n')]
  .map((command) => command.trim())
  .filter((command) => command !== '' && !command.includes(' '))
  .filter((node) => spawnSync(node, ['-e', 'require("node:sqlite")']).status === 0)

/** Runs `lyre log ...` with this Node.js. */
function log(node: string, ...args: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(node, [MAIN, 'log', ...args], {
    encoding: 'utf8',
  })
  return { code: status, text: stdout, errors: stderr }
}

/** A folder with these lines, and a path for a database. */
function saved(t: Test, lines: readonly unknown[]): { folder: string; file: string } {
  const folder = newFolder(t)
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('')
  writeFileSync(join(folder, '00000001-20231114T221320Z.ndjson'), text)
  return { folder, file: join(folder, 'logs.db') }
}

const V1 = lineOf({
  type: 'record',
  node: { uuid: undefined, hash: 0x1234, name: '', address: '127.0.0.1' },
  timeMs: EPOCH + 2,
  offsetMs: 2,
  record: { version: 1, level: 3, event: 1, node: 0x1234, peer: 7, time: EPOCH / 1_000, text: 'A' },
})
const LINES = [
  recordLine(1, { group: 'CHAT', peer: 'f'.repeat(32), fields: { cause: 'expired', list: [1] } }),
  V1,
  V1,
  recordLine(4, { text: "it's ä" }, { offsetMs: -3 }),
]

const isHere = commands.includes(process.execPath) && 'this one has it'

t.test('a Node.js without SQLite is refused with advice', { skip: isHere }, async (t) => {
  const { folder, file } = saved(t, LINES)
  for (const args of [
    ['import', folder, '--sqlite', file],
    ['--sqlite', file, '--interface', '127.0.0.1'],
  ]) {
    const { code, errors } = await lyre(['log', ...args])
    t.equal(code, 2)
    t.match(errors, /^lyre: Node\.js v\d.* has no SQLite. Use 22\.13 or later, or save/)
  }
})

for (const node of commands) {
  const { stdout: version } = spawnSync(node, ['--version'], { encoding: 'utf8' })
  t.test(`with Node.js ${version.trim()}, repeated imports add each record once`, async (t) => {
    const { folder, file } = saved(t, LINES)
    const first = log(node, 'import', folder, '--sqlite', file)
    t.same(first, { code: 0, text: `4 of 4 records are new in ${file}\n`, errors: '' })
    const again = log(node, 'import', folder, '--sqlite', file, '--json')
    t.same(JSON.parse(again.text), { reply: 'import', records: 4, added: 0 })

    const [one, other] = [folder, file].map((path) => {
      const lines = log(node, 'query', path, '--json').text.trimEnd().split('\n')
      return lines.map((line) => JSON.parse(line))
    })
    t.strictSame(one, other, 'a query of either gives the same')
    t.same(
      one?.map(({ event }) => event),
      ['record', 'record', 'record', 'gap', 'record'],
    )
    const texts = [folder, file].map((path) => log(node, 'stats', path).text)
    t.equal(texts[0], texts[1])

    const sql = `new (require('node:sqlite').DatabaseSync)(${JSON.stringify(file)})
      .prepare('SELECT level, sequence, count FROM gaps').all()`
    const script = `console.log(JSON.stringify(${sql}))`
    const { stdout } = spawnSync(node, ['-e', script], { encoding: 'utf8' })
    t.same(JSON.parse(stdout), [{ level: 'info', sequence: 2, count: 2 }])
  })

  t.test(`with Node.js ${version.trim()}, an old database takes gaps and restarts`, async (t) => {
    const stable = { ...recordLine(1).node, stableId: 'pi' }
    const restart = { event: 'restart', time: EPOCH + 50, node: stable, epoch: EPOCH + 50 }
    const gaps = [gapLine(1, 9), gapLine(5, 7), gapLine(21, 2), gapLine(23, 1)]
    const first = saved(t, [...gaps, recordLine(15), recordLine(20, {}, { node: stable }), restart])
    const { file } = first
    copyFileSync(join(SAMPLES, 'log.db'), file)
    for (const { folder } of [first, first, saved(t, [recordLine(3)])]) {
      log(node, 'import', folder, '--sqlite', file)
    }
    const { nodes } = JSON.parse(log(node, 'stats', file, '--json').text)
    t.match(
      nodes,
      wholeList([{ records: 3, lost: 20, restarts: 1 }, { records: 9 }, { records: 8 }]),
    )
    t.match(log(node, 'show', file, '--peer', 'pi').text, /text +20\n.*it restarted\n$/)
    const script = `console.log(new (require('node:sqlite').DatabaseSync)(${JSON.stringify(file)})
      .prepare('SELECT * FROM gaps').all().map((gap) => [gap.name, gap.sequence, gap.count]).join(' '))`
    const { stdout } = spawnSync(node, ['-e', script], { encoding: 'utf8' })
    t.equal(stdout, 'kitchen,1,2 kitchen,4,11 kitchen,16,4 kitchen,21,3\n')
  })

  t.test(`with Node.js ${version.trim()}, queries do not change a database`, async (t) => {
    const { folder, file } = saved(t, LINES)
    t.equal(log(node, 'import', folder, '--sqlite', file).code, 0)
    const foreign = join(folder, 'foreign.db')
    const script = `new (require('node:sqlite').DatabaseSync)(${JSON.stringify(foreign)})
      .exec('CREATE TABLE songs (title)')`
    t.equal(spawnSync(node, ['-e', script]).status, 0)
    const before = [file, foreign].map((path) => readFileSync(path))
    for (const subcommand of ['query', 'stats']) {
      t.match(log(node, subcommand, file), { code: 0, errors: '' })
      const { code, errors } = log(node, subcommand, foreign)
      t.equal(code, 2)
      t.match(
        errors,
        /^lyre: cannot use .*foreign\.db as a database: it has no table named records/,
      )
    }
    t.strictSame(
      [file, foreign].map((path) => readFileSync(path)),
      before,
    )
  })

  t.test(
    `with Node.js ${version.trim()}, a database of format version 1 is read whole`,
    async (t) => {
      const [one, other] = ['log', 'log.db'].map((name) => {
        return log(node, 'query', join(SAMPLES, name), '--json')
      })
      t.equal(one?.text.trimEnd().split('\n').length, 17)
      t.same(one, other)
    },
  )

  for (const beside of [[], ['-wal'], ['-wal', '-shm']]) {
    const files = ['logs.db', ...beside].join(' and ')
    t.test(
      `with Node.js ${version.trim()}, ${files} in a read-only folder is read`,
      NEEDS_MODES,
      async (t) => {
        const { folder, file } = saved(t, LINES)
        t.equal(log(node, 'import', folder, '--sqlite', file).code, 0)
        // A writer that is killed leaves its last change beside the database.
        const end =
          beside.length === 0 ? 'database.close()' : "process.kill(process.pid, 'SIGKILL')"
        const script = `const database = new (require('node:sqlite').DatabaseSync)(${JSON.stringify(file)})
      database.exec("UPDATE records SET text = 'changed'"); ${end}`
        spawnSync(node, ['-e', script])
        if (!beside.includes('-shm')) rmSync(`${file}-shm`, { force: true })
        chmodSync(file, 0o444)
        chmodSync(folder, 0o555)
        const [program, ...words] = [...OBEYING_MODES, node, MAIN, 'log', 'query', file, '--json']
        const { status, stdout, stderr } = spawnSync(program, words, { encoding: 'utf8' })
        chmodSync(folder, 0o755)
        t.match({ status, stderr }, { status: 0, stderr: '' })
        t.equal(stdout.match(/"text":"changed"/g)?.length, 4)
      },
    )
  }

  t.test(`with Node.js ${version.trim()}, rows that are no records are counted`, async (t) => {
    const { folder, file } = saved(t, LINES)
    t.equal(log(node, 'import', folder, '--sqlite', file).code, 0)
    const script = `new (require('node:sqlite').DatabaseSync)(${JSON.stringify(file)}).exec(
      "UPDATE records SET fields = '{' WHERE id = 2; UPDATE records SET text = hex(zeroblob(1000000)) WHERE id = 3")`
    t.equal(spawnSync(node, ['-e', script]).status, 0)
    t.match(log(node, 'query', file), { code: 1, text: "it's ä", errors: /not log records: 2\n$/ })
  })

  t.test(`with Node.js ${version.trim()}, a file that is no database is refused`, async (t) => {
    const { folder } = saved(t, LINES)
    const file = join(folder, 'no.db')
    writeFileSync(file, 'x'.repeat(5_000))
    const { code, errors } = log(node, 'import', folder, '--sqlite', file)
    t.equal(code, 2)
    t.match(errors, /^lyre: cannot use .*no\.db as a database: .+\n$/)
  })
}
