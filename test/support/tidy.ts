// The rules of the project that Biome cannot check, as pure functions: they take a path and its
// text, and return complaints with the right alternative. test/repo/tidy.test.ts shows that each of
// them finds a violation, and then checks the whole tree.

import { basename, dirname, join, normalize } from 'node:path/posix'

export type File = { readonly path: string; readonly text: string }

const SOURCE = /^(protocol|src|sim|web|cli)\//
/**
 * Code that gets time and random numbers from the Host. biome.json denies the same files their
 * globals.
 */
const PURE =
  /^(protocol|src(?!\/(host\/system|libraries\/zeromq(?!\/sockets\/))\/)|sim(?!\/(scenarios|sweeps)\/)|web\/shared)\//

/** The files from which the build starts. */
const ENTRY =
  /^((protocol|sim|src|src\/libraries\/zeromq\/v5-compat|src\/libraries\/[^/]+|web\/(server|server\/vite|client))\/index|(cli|web\/page)\/main|web\/client\/(worker|services|reload-guard)|sim\/sweeps\/thread-main|src\/libraries\/documents\/(yjs|automerge))\.tsx?$/

/** Biome denies whole globals only, and the other members of these are harmless. */
const BANNED: Readonly<Record<string, string>> = {
  'Math.random': 'randomness comes from host.random',
  'AbortSignal.timeout': 'waiting belongs to host.clock; a protocol machine answers pollTimeout()',
}

/** Finds random numbers and timers that the simulator cannot replay. */
export function checkGlobals({ path, text }: File): string[] {
  if (!PURE.test(path)) return []
  const code = withoutComments(text)
  return Object.entries(BANNED)
    .filter(([name]) => code.includes(name))
    .map(([name, says]) => `${path} uses ${name}: ${says}`)
}

/** Finds types written as `import('./a.ts').A`, because Biome does not check their direction. */
export function checkTypeImports({ path, text }: File): string[] {
  if (!SOURCE.test(path)) return []
  return [
    ...withoutComments(text).matchAll(/typeof import\('\.[^']*'\)|import\('\.[^']*'\)\.[A-Z]\w*/g),
  ].map(([type]) => `${path} has the type ${type}: use import type`)
}

/** Finds several declarations that are pressed into one by an array. */
export function checkDeclarations({ path, text }: File): string[] {
  const found = text.match(/^ *(?:export )?(?:const|let) \[.*\] = \[.*\]$/gm) ?? []
  return found
    .filter((line) => !/\.\.\.|\]\.map\(/.test(line))
    .map((line) => `${path} has ${line.trim()}: declare each on its own`)
}

/** Finds unfinished work. */
export function checkText({ path, text }: File): string[] {
  const complaints: string[] = []
  for (const [, comment = ''] of text.matchAll(/(?:\/\/|\/\*|^\s*\*|^#)(.*)$/gm)) {
    if (/\bTODO\b(?! ?\(?#\d)/.test(comment)) {
      complaints.push(`${path}: a TODO carries an issue number, TODO #12:${comment}`)
    }
    if (/\bFIXME\b/.test(comment)) {
      complaints.push(`${path}: a FIXME never reaches main; mend it or file an issue:${comment}`)
    }
  }
  return complaints
}

/** Finds names of registries, which each reader chooses. */
export function checkHosts({ path, text }: File): string[] {
  const hosts = text.match(/\bregistry\.[a-z0-9-]+\.[a-z]+|\bnpmjs\.(?:org|com)\b|yarnpkg\.com/gi)
  const complaints = (hosts ?? []).map(
    (host) => `${path} names the registry host ${host}: leave it`,
  )
  if (path.endsWith('package-lock.json') && /"resolved":/.test(text)) {
    complaints.push(`${path} has resolved addresses: npm install with our .npmrc leaves them out`)
  }
  return complaints
}

/** Finds dead links in a page. `exists` knows files and folders by their path from the root. */
export function checkLinks({ path, text }: File, exists: (path: string) => boolean): string[] {
  return targetsOf(text)
    .filter((target) => !target.startsWith('#'))
    .filter((target) => !exists(normalize(join(dirname(path), target.replace(/[#?].*/, '')))))
    .map((target) => `${path} links to ${target}, which is not there`)
}

/** Finds links to headings that their page does not have. */
export function checkAnchors(pages: readonly File[]): string[] {
  const anchors = new Map(pages.map(({ path, text }) => [path, anchorsOf(text)]))
  return pages.flatMap(({ path, text }) =>
    targetsOf(text)
      .filter((target) => {
        const [file = '', anchor] = target.split('#')
        const page = file === '' ? path : normalize(join(dirname(path), file))
        return anchor !== undefined && anchors.get(page)?.includes(anchor) === false
      })
      .map((target) => `${path} links to ${target}, which is no heading there`),
  )
}

/** Where the links of a page lead, except those to other sites. */
function targetsOf(page: string): string[] {
  const links = withoutBlocks(page).matchAll(/\]\(([^)\s]+)[^)]*\)/g)
  return Array.from(links, ([, target = '']) => target).filter((target) => !/^[a-z]+:/.test(target))
}

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): string[] {
  return Array.from(withoutBlocks(page).matchAll(/^#+ (.*)$/gm), ([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  )
}

function withoutBlocks(page: string): string {
  return page.replaceAll(/^```[\s\S]*?^```/gm, '')
}

/** Finds npm scripts that a page mentions and package.json does not have. */
export function checkScripts(
  { path, text }: File,
  scripts: Readonly<Record<string, string>>,
): string[] {
  return [...text.matchAll(/\bnpm (?:run ([a-z:-]+)|(start|test))(?![\w-])/g)]
    .map(([, run, short]) => run ?? short ?? '')
    .filter((name) => !(name in scripts))
    .map((name) => `${path} says npm run ${name}, which package.json does not have`)
}

/**
 * Finds source files that are never imported, and files of protocol/ without a test in
 * test/protocol/.
 */
export function checkOrphans(files: readonly File[]): string[] {
  const sources = files.filter(
    ({ path }) =>
      (SOURCE.test(path) || path.startsWith('test/support/')) && /(?<!\.d)\.tsx?$/.test(path),
  )
  const entries = files.filter(({ path }) => ENTRY.test(path))
  const tests = files.filter(({ path }) => /^(test|tools)\/.*\.test\.ts$/.test(path))
  const shipped = reachable(entries, files)
  // .taprc loads the supervisor.
  const loaded = files.filter(({ path }) => path === 'test/support/supervisor.ts')
  const tested = reachable([...tests, ...loaded], files)
  const covered = reachable(
    tests.filter(({ path }) => path.startsWith('test/protocol/')),
    files,
  )
  return sources.flatMap(({ path }) => {
    if (path.startsWith('test/')) return tested.has(path) ? [] : [`${path}: no test imports it`]
    if (!shipped.has(path)) return [`${path}: nothing that we ship imports it; use it or remove it`]
    if (path.startsWith('protocol/') && path !== 'protocol/index.ts' && !covered.has(path)) {
      return [`${path}: no test in test/protocol/ imports it, so its coverage is not seen`]
    }
    return []
  })
}

/**
 * Checks specifications and code against each other: a page needs its code, a rule
 * (`- **2.1** ...`) its test, and each reference (`beacon.md 2.1`, `beacon.md 2.1, 2.3 and 4.1`) an
 * existing rule.
 */
export function checkRules(files: readonly File[]): string[] {
  const pages = files.filter(({ path }) => /^protocol\/.+\.md$/.test(path))
  const rules = new Set(pages.flatMap(rulesOf))
  const cited = (folder: RegExp) =>
    files
      .filter(({ path }) => folder.test(path) && path.endsWith('.ts'))
      .flatMap(({ path, text }) => citationsOf(text).map((rule) => ({ path, rule })))
  const tested = new Set(cited(/^test\/protocol\//).map(({ rule }) => rule))
  return [
    ...pages
      .filter((page) => !files.some(({ path }) => path === page.path.replace(/\.md$/, '.ts')))
      .map((page) => `${page.path} has no code beside it`),
    ...[...rules]
      .filter((rule) => !tested.has(rule))
      .map(
        (rule) => `${rule} is cited by no test in test/protocol/: a rule without a test is a draft`,
      ),
    ...cited(/^(protocol|src|sim|test\/protocol)\//)
      .filter(({ rule }) => !rules.has(rule))
      .map(({ path, rule }) => `${path} cites ${rule}, which the page does not have`),
  ]
}

function rulesOf({ path, text }: File): string[] {
  const page = basename(path)
  return [...text.matchAll(/^- \*\*(\d+\.\d+)\*\*/gm)].map(([, rule]) => `${page} ${rule}`)
}

function citationsOf(text: string): string[] {
  const unwrapped = text.replaceAll(/\n *(?:\/\/|\*) +/g, ' ')
  const matches = unwrapped.matchAll(/\b([a-z-]+\.md) (\d+\.\d+(?:(?:,| and|, and) \d+\.\d+)*)/g)
  return [...matches].flatMap(([, page, rules = '']) =>
    (rules.match(/\d+\.\d+/g) ?? []).map((rule) => `${page} ${rule}`),
  )
}

function reachable(entries: readonly File[], files: readonly File[]): Set<string> {
  const byPath = new Map(files.map((file) => [file.path, file]))
  const seen = new Set<string>()
  const open = [...entries]
  for (let file = open.pop(); file !== undefined; file = open.pop()) {
    if (seen.has(file.path)) continue
    seen.add(file.path)
    for (const name of referencesOf(file)) {
      const next = byPath.get(join(dirname(file.path), name))
      if (next !== undefined) open.push(next)
    }
  }
  return seen
}

/** Imports, and files that are loaded by name: new URL('./worker.js', ...). */
function referencesOf({ text }: File): string[] {
  return [...withoutComments(text).matchAll(/'(\.\.?\/[^'\n]*\.(?:js|tsx?))'/g)].map(
    ([, name = '']) => name.replace(/\.js$/, '.ts'),
  )
}

/** Leaves out the lines that are comments. */
function withoutComments(text: string): string {
  return text.replaceAll(/^\s*(\/\/|\/\*|\*[ /]).*$/gm, '')
}
