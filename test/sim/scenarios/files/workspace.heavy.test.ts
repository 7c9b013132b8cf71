/** Files that are outside of the folder with the program's package.json. */

import t from 'tap'
import { playFile, writeProject } from './without-node.ts'

const APP = {
  'app/main.mjs': `import fs from 'node:fs'; setInterval(() => {}, 1_000)
    const [path, form] = process.argv.slice(2)
    console.log(fs.existsSync(form === 'url' ? new URL(path, import.meta.url) : path))`,
  'app/package.json': '{}',
  '.env': 'MODE=on',
}
const REFUSAL = /uses \.\.\/\.env of the project.*main\.mjs:3.*files: \{ '\.env':/

t.test('a file beside an imported package of the workspace has to be named', async (t) => {
  const file = writeProject(t, {
    ...APP,
    'app/main.mjs': `import '../shared/index.mjs'; ${APP['app/main.mjs']}`,
    'shared/index.mjs': `import fs from 'node:fs'
      console.log(fs.existsSync(new URL('./limits.json', import.meta.url)))`,
    'shared/limits.json': '{}',
  })
  const args = ['../.env', 'url']
  await t.rejects(playFile(file, { args }), /uses \.\.\/shared\/limits\.json of the project/)
  const files = { 'shared/limits.json': '{}' }
  await t.rejects(playFile(file, { args, files }), REFUSAL)
  const { output } = await playFile(file, { args, files: { ...files, '.env': null } })
  t.same(output, ['true', 'false'])
})

t.test('a file above the project has to be named, up to the root of its workspace', async (t) => {
  const args = ['../.env', 'url']
  for (const marker of ['pnpm-workspace.yaml', '.git/HEAD']) {
    await t.rejects(playFile(writeProject(t, { ...APP, [marker]: '' }), { args }), REFUSAL, marker)
  }
  const { output } = await playFile(writeProject(t, { ...APP, 'app/.git': '' }), { args: ['.env'] })
  t.same(output, ['false'], 'the project is a repository of its own')
})

t.test('a relative path that leaves the project has to be named', async (t) => {
  const file = writeProject(t, { ...APP, 'app/.git': '' })
  await t.rejects(playFile(file, { args: ['../.env'] }), REFUSAL)
})
