/** What the commands read from the package.json of a project. */

import t from 'tap'
import { stalePackageWarnings } from '../../../src/project/package-json.ts'

t.test('only a package that is older than its range is named', async (t) => {
  const dependencies = { old: '^2', exact: '1.10.0', newer: '^1.9.0', linked: 'file:..', gone: '2' }
  const installed = () => ({ 'package.json': '{ "version": "1.10.0" }' })
  const root = t.testdir({
    'package.json': JSON.stringify({ name: 'shop', dependencies }),
    node_modules: { old: installed(), exact: installed(), newer: installed(), linked: installed() },
  })
  t.match(stalePackageWarnings(`${root}/dist`).join('\n'), /^.* old 1.10.0, .* \^2: run npm.*$/)
})
