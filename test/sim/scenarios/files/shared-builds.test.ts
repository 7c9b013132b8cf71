import { mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as esbuild from 'esbuild'
import t from 'tap'
import { buildOrReuse, shareBuilds } from '../../../../sim/scenarios/files/bundle/shared-builds.ts'
import { Project } from '../../../../sim/scenarios/files/project-paths.ts'
import { newFolder } from '../../../support/folders.ts'

t.test('a later thread gets the same program and folders, also after an edit', async (t) => {
  const folder = realpathSync(newFolder(t))
  const app = join(folder, 'app')
  const file = join(app, 'main.mjs')
  mkdirSync(app)
  writeFileSync(file, "import '../outside.mjs'")
  writeFileSync(join(folder, 'outside.mjs'), 'console.log(import.meta.url)')
  t.teardown(() => shareBuilds([], () => {}))
  t.teardown(() => esbuild.stop())

  const sent = []
  shareBuilds([], (build) => sent.push(structuredClone(build)))
  const first = await buildOrReuse(esbuild, { file, replaced: [] }, new Project(file, app))

  writeFileSync(file, 'half of an edit')
  shareBuilds(sent, () => t.fail('it was built again'))
  const project = new Project(file, app)
  const later = await buildOrReuse(esbuild, { file, replaced: [] }, project)
  t.equal(later.text, first.text)
  t.same(later.map.payload, first.map.payload)
  t.equal(project.realPathOf('/outside.mjs'), join(folder, 'outside.mjs'))
})
