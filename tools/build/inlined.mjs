/** Lists the packages whose code the build has inlined, which `npm ls` of a user cannot see. */

import { readdirSync, readFileSync } from 'node:fs'

/**
 * The plugin of Rollup that writes their licences and their versions. A module that another
 * bundler has made names its files in `meta.inlinedPaths`.
 */
export function inlinedPackages({ version }) {
  return {
    name: 'inlined-packages',
    generateBundle(_, bundle) {
      const paths = Object.values(bundle)
        .flatMap(({ moduleIds = [] }) => moduleIds)
        .filter((id) => !id.startsWith('\0'))
        .flatMap((id) => this.getModuleInfo(id).meta.inlinedPaths ?? id)

      const emit = (fileName, source) => this.emitFile({ type: 'asset', fileName, source })
      emit('licences.txt', licencesOf(paths))
      emit('inlined.cdx.json', `${JSON.stringify(billOfMaterials(paths, version), null, 2)}\n`)
    },
  }
}

/** The licences of the packages that these files belong to. Equal texts appear once. */
export function licencesOf(paths) {
  const namesByText = new Map()
  for (const { folder, name, version } of packagesOf(paths)) {
    const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each))
    const text = readFileSync(`${folder}/${file}`, 'utf8')
    namesByText.set(text, `${namesByText.get(text) ?? ''}${name} ${version}\n`)
  }
  return Array.from(namesByText, ([text, names]) => `${names}\n${text}`).join('\n')
}

/** In the format CycloneDX, which vulnerability scanners read. */
function billOfMaterials(paths, version) {
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { type: 'library', name: 'lyre', version } },
    components: packagesOf(paths).map(componentOf),
  }
}

function componentOf({ name, version }) {
  return { type: 'library', name, version, purl: `pkg:npm/${name.replace('@', '%40')}@${version}` }
}

/** The packages that these files belong to, sorted by name, with each version once. */
function packagesOf(paths) {
  const folders = paths.flatMap(
    (path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path.replaceAll('\\', '/'))?.[0] ?? [],
  )
  const packages = new Map()
  for (const folder of new Set(folders)) {
    const { name, version } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'))
    packages.set(`${name} ${version}`, { folder, name, version })
  }
  return [...packages.keys()].sort().map((key) => packages.get(key))
}
