/** The module node:fs of a program file. */

import { execFileSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { newFolder } from '../../../support/folders.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { fault } from '../../../support/scenarios.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'

const USES = `import fs from 'node:fs'; import { open } from 'node:fs/promises'
import { promisify } from 'node:util'; import { pipeline } from 'node:stream/promises'
const say = (...values) => console.log(JSON.stringify(values))
const forms = {
  blocking: (name) => async (...args) => fs[name + 'Sync'](...args),
  callback: (name) => promisify(fs[name]),
  promise: (name) => fs.promises[name] ?? promisify(fs[name]),
}
for (const [form, get] of Object.entries(forms)) {
  const use = (name, path, ...args) => get(name)(form + path, ...args).catch(({ code }) => code)
  await use('mkdir', '/a/b', { recursive: true })
  say(await use('mkdir', '/a'), await use('readFile', '/none'), await use('access', '/none'))
  await use('writeFile', '/a/f', '6869', 'hex')
  await use('appendFile', '/a/f', new Uint8Array([33, 33]), { flush: true })
  say(await use('writeFile', '/a/f', '', { flag: 'wx' }), await use('readFile', '/a/f'))
  await use('truncate', '/a/f', 3)
  await use('copyFile', '/a/f', form + '/a/b/g')
  await use('rename', '/a/f', form + '/a/h')
  const stats = await use('stat', '/a/h')
  say(stats.size, stats.isFile(), stats.mtime instanceof Date, await use('readFile', '/a/b/g', 'utf8'))
  say((await use('readdir', '/a', { withFileTypes: true })).map((one) => [one.name, one.isDirectory()]))
  say((await use('readdir', '/a', { recursive: true })).length, await use('rmdir', '/a'), await use('rm', '/a'))
  say(await use('readdir', '/a'), await use('readdir', '/a', 'utf8'), await use('readdir', '/a', 'buffer'))
  say(await use('readdir', '/none'), await use('readdir', '/a/h'), await use('readFile', '/a'))
  const signal = AbortSignal.abort()
  say(await use('readFile', '/a/h', { signal }), await use('writeFile', '/a/b/g', 'x', { signal }))
  say(await use('appendFile', '/a/b/g', 'y', { signal }), await use('readFile', '/a/b/g', 'base64'))
  say(await use('writeFile', '/a/h', 5), await use('writeFile', '/none/f', ''), await use('mkdir', '/a/h/c'))
  say(await use('copyFile', '/a/h', form + '/a/b/g', fs.constants.COPYFILE_EXCL), await use('rename', '/none', 'x'))
  await use('link', '/a/h', form + '/a/hard')
  await use('chmod', '/a/h', 0o600)
  await use('utimes', '/a/h', 1_000, new Date(2_000_000))
  const { nlink, mode, mtimeMs } = await use('stat', '/a/hard')
  say(nlink, mode & 0o600, mtimeMs, await use('truncate', '/none'), await use('rmdir', '/none'))
  say((await use('mkdtemp', '/a/t-')).length - form.length, (await use('readdir', '/a')).length)
  for await (const { name } of await use('opendir', '/a/b')) say(name)
  await use('rm', '/a', { recursive: true })
  say(await use('rm', '/a', { force: true }), await use('unlink', '/a'), fs.existsSync(form + '/a'))
}
const fd = fs.openSync('log', fs.constants.O_RDWR | fs.constants.O_CREAT)
say(fs.writeSync(fd, 'one two'), fs.writeSync(fd, Buffer.from('xT'), 1, 1, 4), fs.fstatSync(fd).size)
say(await promisify(fs.read)(fd, Buffer.alloc(3), 0, 3, 4), fs.statSync('none', { throwIfNoEntry: false }))
say(String(fs.fstatSync(fd, { bigint: true }).size + 1n), fs.statSync('.', { bigint: true }).isDirectory())
fs.closeSync(fd)
const handle = await open('log', 'a+')
say(await handle.write('\\nthree'), (await handle.read({ position: 0, length: 3 })).bytesRead)
await handle.datasync()
for await (const line of handle.readLines({ start: 0 })) say(line)
await handle.close()
say(await handle.stat().catch(({ code }) => code))
await pipeline(fs.createReadStream('log', { start: 4 }), fs.createWriteStream('copy', { flush: true }))
await fs.promises.appendFile('copy', ['a', Buffer.from('b')])
fs.writeSync(1, JSON.stringify(fs.readFileSync('copy', 'utf8')) + '\\n')
if (process.argv[2]) ${IDLE}`

t.test('its functions, handles and streams give the same results as the real ones', async (t) => {
  const file = writeProject(t, USES)
  const real = execFileSync(process.execPath, [file], { cwd: newFolder(t), encoding: 'utf8' })
  const { failure, output } = await playFile(file, { args: ['stay'] })
  t.same([failure, output], [undefined, real.trimEnd().split('\n')])
})

t.test('files fills the disk once, and the code of the project can be read', async (t) => {
  const file = writeProject(t, {
    'src/main.mjs': `import fs from 'node:fs'; import { disk } from 'lyre'; import 'words'
      const read = (path) => fs.readFileSync(path, 'utf8')
      console.log(read(new URL('./a', import.meta.url)), await disk.readFile('b', 'utf8'), read('/sys/heat'))
      console.log(fs.existsSync('left'), fs.readdirSync('data').length, fs.realpathSync(process.argv[1]))
      fs.writeFileSync('src/a', 'changed'); ${IDLE}`,
    'node_modules/words/index.js':
      "console.log(require('fs').readFileSync(__dirname + '/list', 'utf8'))",
    ...{ 'node_modules/words/list': 'word', real: 'copied', left: 'by a real run' },
  })
  const b = pathToFileURL(join(dirname(file), '../real'))
  const files = { 'src/a': 'first', b, '/sys/heat': Buffer.from('42'), left: null, 'data/': '' }
  const { output, copy } = await playFile(file, { files, schedule: [fault('kill', 1_000, 500)] })
  const start = (a) => ['word', `${a} copied 42`, 'false 0 /src/main.mjs']
  t.same(output, [...start('first'), ...start('changed')])
  t.equal(copy.disk.readFile('src/a', 'utf8'), 'changed')
})

t.test(
  'a crash comes between two blocking calls, and the dead program has no effect',
  async (t) => {
    const main = `import fs from 'node:fs'; import { note } from 'relay'; ${IDLE}
    console.log(JSON.stringify(fs.readFileSync('state', 'utf8')), fs.existsSync('rescued'))
    const attempt = (act) => new Promise(() => act())
    if (process.argv[2] === '0') setTimeout(() => {
      try { fs.writeFileSync('state', 'new', { flush: true }) } finally {
        attempt(() => fs.writeFileSync('rescued', '')); attempt(note); console.log('rescued')
      }
    }, 2_000)`
    const printed = await printedBy(t, main, {
      args: ({ restarts }) => [`${restarts}`],
      files: { state: 'old' },
      modules: { relay: { note: () => t.fail('it reached a replacement') } },
      schedule: [fault('kill', 2_000, 500, { diskCalls: 1 })],
    })
    t.same(printed, ['"old" false', '"" false'])
  },
)

t.test('a crash also ends a loop that catches each error and tries again', async (t) => {
  const file = writeProject(
    t,
    `import fs from 'node:fs'; import { setTimeout as sleep } from 'node:timers/promises'
    console.log(\`
    } catch {
    \`.trim())
    async function save() { fs.writeFileSync('state', ''); await sleep(1_000) }
    if (process.argv[2] === 'method') for (;;) await save().catch(() => {})
    else for (;;) try { await save() } catch {}`,
  )
  const schedule = [fault('kill', 2_000, 500, { diskCalls: 1 })]
  for (const form of ['block', 'method']) {
    const { failure, output } = await playFile(file, { args: [form], schedule })
    t.same([failure, output], [undefined, ['} catch {', '} catch {']], form)
  }
})

t.test('a failure names the changes that were under way', async (t) => {
  const main = `import fs from 'node:fs'; const log = await fs.promises.open('log', 'a')
    if (process.argv[2] === '1') throw new Error('lost')
    setTimeout(() => { fs.promises.writeFile('state', 'new'); fs.promises.rm('old', { force: true })
      log.write('x'); fs.appendFile('more', 'x', () => {}); process.kill(process.pid, 'SIGKILL') }, 2_000)`
  const { failure } = await playFile(writeProject(t, main), {
    args: ({ restarts }) => [`${restarts}`],
  })
  const unfinished = [
    { text: 'writeFile(state)', site: /main\.mjs:3:/, isAwaited: false },
    { text: 'rm(old)' },
    { text: 'write(log)', site: /main\.mjs:4:/, isAwaited: false },
    { text: 'appendFile(more)', site: /main\.mjs:4:/ },
  ]
  t.match(failure.deaths, wholeList([{ unfinished }]))
})
