/** Changed secrets, renamed programs and missing commits. */

import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import t from 'tap'
import { confirmCheckout, projectFactsOf } from '../../../src/fleet/laptop/checkout.ts'
import { askAboutRenames, askAboutSecrets } from '../../../src/fleet/laptop/questions.ts'
import { applyRenames, withStateFolders } from '../../../src/fleet/plan/renames.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'

const B = { machine: 'b', name: 'PIN' }

/** Without answers, it is a script. */
function user(...answers) {
  const warnings = []
  return { warnings, warn: (line) => warnings.push(line), ask: async () => answers.shift() }
}

function laptop(t) {
  const root = newFolder(t)
  const project = { root, file: `${root}/lyre.jsonc`, machines: [] }
  writeFileSync(project.file, '{}')
  return { root, project }
}

t.test('a user decides on a changed secret, and --yes does not', async (t) => {
  t.same(await askAboutSecrets(user(true), [B], {}), { renewed: [B], keepSecret: [] })
  t.same(await askAboutSecrets(user(false), [B], {}), { renewed: [], keepSecret: ['PIN'] })
  await t.rejects(
    askAboutSecrets(user(), [B], { yes: true }),
    /--replace-secret PIN.*--keep-secret PIN/,
  )
})

t.test('a script has to decide on a rename only if the file is the same', async (t) => {
  const same = { machine: 'a', from: 'books', to: 'ledger', isSameFile: true }
  const other = { ...same, to: 'fan', isSameFile: false }
  await t.rejects(askAboutRenames(user(), [same], {}), /--renamed books=ledger.*--new-program/)

  const script = user()
  t.same((await askAboutRenames(script, [same, other], { newProgram: ['ledger'] })).renamed, [])
  t.match(script.warnings, wholeList([/fan replaces books on a/]))
  t.same(await askAboutRenames(user(true, true), [same, other], {}), {
    renamed: [{ from: 'books', to: 'ledger' }],
  })
})

t.test('a renamed program keeps its folder, also if its old name returns', async (t) => {
  const books = { name: 'books' }
  const ledger = { name: 'ledger' }
  const installed = applyRenames([books], [ledger], [{ from: 'books', to: 'ledger' }])
  t.same(withStateFolders([books, ledger], installed), [
    { ...books, state: 'books.2' },
    { ...ledger, state: 'books' },
  ])
})

t.test('only a full checkout that lacks the running commit gets a question', async (t) => {
  const { root, project } = laptop(t)
  const git = (line) =>
    execFileSync('git', `-c user.name=a -c user.email=a@b ${line}`.split(' '), { cwd: root })
  const confirm = (asked, origin) =>
    confirmCheckout(asked, project, [{ peer: { name: 'pi' }, versions: [{ origin }] }], {}, 'me')
  const foreign = { sender: 'colleague', commit: 'f'.repeat(40) }
  await t.resolves(confirm(user(false), foreign))

  git('init -q')
  git('commit -q --allow-empty -m first')
  const { origin } = projectFactsOf(project, 'me')
  t.match(origin, { sender: 'me', commit: /^[\da-f]{40}/, hasChanges: true })
  await t.resolves(confirm(user(false), origin))
  await t.rejects(confirm(user(false), foreign), /nothing has changed/)

  const script = user()
  await confirm(script, foreign)
  t.match(script.warnings, wholeList([/pi runs the commit f{10}, sent by colleague/]))
  await confirm(script, { ...origin, sender: 'colleague' })
  t.match(script.warnings[1], /with uncommitted changes, sent by colleague/)
  writeFileSync(`${root}/.git/shallow`, `${origin.commit}\n`)
  await t.resolves(confirm(user(false), foreign))
})

t.test('a checkout that git refuses gets a warning with the reason', async (t) => {
  const { root, project } = laptop(t)
  const script = user()
  const confirm = () => confirmCheckout(script, project, [], {}, 'me')
  await confirm()
  execFileSync('git', ['init', '-q'], { cwd: root })
  await confirm()
  t.same(script.warnings, [], 'there is no commit to tell')

  writeFileSync(`${root}/.git/config`, '[broken')
  await confirm()
  t.match(script.warnings, wholeList([/records no commit.* git says: .*config/]))
})
