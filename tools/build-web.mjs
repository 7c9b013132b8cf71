/** Bundles what runs in browsers into one module of the package, `#built` (docs/adr/0015). */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { buildSync } from 'esbuild'

const BROWSERS = ['chrome108', 'firefox112', 'safari16']

/** Writes dist/web/built.js. */
export function buildWeb() {
  const packages = new Set()
  const bundle = (options) => {
    const { outputFiles, metafile } = buildSync({
      bundle: true,
      minify: true,
      write: false,
      metafile: true,
      target: BROWSERS,
      ...options,
    })
    for (const path of Object.keys(metafile.inputs)) {
      const [folder] = /^.*node_modules\/[^/]+/.exec(path) ?? []
      if (folder !== undefined) packages.add(folder)
    }
    return outputFiles[0].text
  }
  const files = {
    '/index.html': readFileSync('web/page/index.html', 'utf8'),
    '/lyre.js': bundle({ entryPoints: ['web/client/index.ts'], format: 'esm' }),
    '/lyre/worker.js': bundle({ entryPoints: ['web/client/worker.ts'] }),
    '/lyre/page.js': bundle({ entryPoints: ['web/page/main.tsx'], format: 'esm' }),
    '/lyre/page.css': bundle({ entryPoints: ['web/page/styles/index.css'] }),
    '/lyre/icon.svg': readFileSync('web/page/icon.svg', 'utf8'),
  }
  const qr = bundle({
    stdin: { contents: "export { encode } from 'uqr'", resolveDir: '.' },
    globalName: 'qr',
  })
  files['/lyre/licences.txt'] = [...packages].sort().map(licenceOf).join('\n')
  const exported = `exports.encodeQr = qr.encode\nexports.FILES = ${JSON.stringify(files)}\n`
  writeFileSync('dist/web/built.js', qr + exported)
}

function licenceOf(folder) {
  const file = readdirSync(folder).find((name) => /^licen[cs]e/i.test(name))
  return `${folder.split('/').at(-1)}\n\n${readFileSync(`${folder}/${file}`, 'utf8')}`
}
