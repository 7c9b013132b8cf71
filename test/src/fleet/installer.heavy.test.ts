/** The steps on a machine, in a folder that stands for its root. */

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { basename, dirname } from 'node:path'
import t, { type Test } from 'tap'
import { Installer } from '../../../src/fleet/installer/installer.ts'
import { saveUndoRecord, undoInterruptedTrial } from '../../../src/fleet/installer/undo-record.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { unitsOf } from '../../../src/fleet/systemd/systemd-units.ts'
import { backUpUnits, restoreUnits, switchUnits } from '../../../src/fleet/systemd/unit-switch.ts'
import { createLyre, createNetworkKey } from '../../../src/index.ts'
import { type Changes, merge } from '../../../src/project/installed-settings.ts'
import { ENABLED, UNITS } from '../../../src/project/machine-paths.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { unpackSample } from '../../support/listed-files.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const KEY = (await createNetworkKey()).format()
const named = (...names: string[]): Changes => ({ programs: names.map((name) => ({ name })) })

/** A machine whose power fails after a number of changes. */
class FailingMachine extends Machine {
  leftCount = Number.POSITIVE_INFINITY

  override at(path: string): string {
    if (this.leftCount < 0) throw new Error('the power has failed')
    return super.at(path)
  }

  override write(path: string, text: string, mode?: number): Promise<void> {
    this.leftCount--
    return super.write(path, text, mode)
  }

  override move(from: string, to: string): Promise<void> {
    this.leftCount--
    return super.move(from, to)
  }

  override remove(path: string): Promise<void> {
    this.leftCount--
    return super.remove(path)
  }
}

/** @param byHand the units that a person has enabled. */
function begin(t: Test, app: string, byHand: readonly string[] = []) {
  const root = newFolder(t)
  const put = (path: string, text: string) => {
    fs.mkdirSync(dirname(root + path), { recursive: true })
    fs.writeFileSync(root + path, text)
  }

  put('/etc/group', `dialout:x:20:\ngpio:x:21:\nlyre:x:${process.getgid?.()}:\n`)
  for (const path of ['/lyre/package.json', '/lyre/dist/main.js', '/node']) put(path, '{}')
  for (const unit of byHand) {
    const file = unit.replace(/@.*\./, '@.')
    put(
      `${UNITS}/${file}`,
      fs.readFileSync(new URL(`../../fixtures/install/by-hand/${file}`, import.meta.url), 'utf8'),
    )
    put(`/opt/lyre/${app}/main.js`, 'by hand')
    fs.mkdirSync(root + ENABLED, { recursive: true })
    fs.symlinkSync(`${UNITS}/${file}`, `${root}${ENABLED}/${unit}`)
  }

  const machine = new FailingMachine({
    root,
    node: `${root}/node`,
    lyre: `${root}/lyre`,
    user: 'owner',
    hostName: 'pi',
    run: async () => ({ isOk: true, output: 'running', errors: '' }),
  })

  const receive = async (installer: Installer) => {
    const entry = {
      name: 'main.js',
      kind: 'file',
      path: '',
      bytes: 3,
      mode: 0o600,
      modifiedAt: 1e12,
    } as const
    await installer.receive([{ entry, content: btoa('new') }])
  }

  const install = async (changes: Changes = {}) => {
    const installer = new Installer(machine, app)
    const settings = merge({ main: ['main.js'] }, (await installer.look()).settings, changes)
    await receive(installer)
    await installer.saveKey(KEY, false)
    await installer.install(settings)
    await installer.close()
  }

  /** The units that systemd would start at a boot. */
  const starting = () =>
    machine.list(ENABLED).filter((unit) => {
      const text = machine.read(`${UNITS}/${unit}`) ?? machine.read(`${UNITS}/${app}@.service`)
      const [, condition = ''] = /^ConditionPathExists=(.*)/m.exec(text ?? '') ?? []
      return unit.endsWith('.service') && text !== undefined && fs.existsSync(root + condition)
    })

  return { root, machine, put, receive, install, starting }
}

const GREENHOUSE = [
  'greenhouse-updates.service',
  'greenhouse@pump.service',
  'greenhouse@voter.service',
]

for (const [what, byHand, before, changes] of [
  ['a first installation', [], undefined, named('pump', 'voter')],
  ['a change of the programs', [], named('logger', 'pump'), named('pump', 'voter')],
  ['a takeover', GREENHOUSE, undefined, {}],
] as const) {
  t.test(
    `a cut during ${what} leaves the old services or the new ones, and a second run finishes it`,
    NEEDS_PROC,
    async (t) => {
      for (let count = 0, isDone = false; !isDone; count++) {
        const { machine, install, starting } = begin(t, 'greenhouse', byHand)
        if (before) await install(before)
        const old = starting().join()
        machine.leftCount = count
        await install(changes).catch((error) => t.match(error.message, 'power'))
        isDone = machine.leftCount >= 0
        machine.leftCount = Number.POSITIVE_INFINITY
        t.ok([old, GREENHOUSE.join()].includes(starting().join()), `after ${count} changes`)
        if (starting().length > 0) t.ok(machine.read('/opt/lyre/greenhouse/main.js'))
        await install(changes)
        t.same(
          [starting(), machine.list(UNITS).filter((name) => name.endsWith('.service'))],
          [GREENHOUSE, GREENHOUSE],
        )
        t.equal(machine.read('/opt/lyre/greenhouse/main.js'), 'new')
        t.equal(
          machine.list('/opt/lyre/.install/greenhouse').filter((name) => /^[\da-f]{12}/.test(name))
            .length,
          1,
        )
      }
    },
  )
}

t.test(
  'a takeover keeps the arguments, the group and the other settings of the units',
  NEEDS_PROC,
  async (t) => {
    const { machine, put, install } = begin(t, 'app', ['app.service', 'app-updates.service'])
    const edit = (unit: string, from: string, to: string) =>
      put(`${UNITS}/${unit}`, machine.read(`${UNITS}/${unit}`)?.replace(from, to) ?? '')
    edit('app.service', 'main.mjs', 'main.js "bed 7"\nEnvironment=MODE=night')
    edit('app-updates.service', 'FLEET', 'BEDS --interface wlan0')
    await install()
    t.match(machine.read(`${UNITS}/app.service`), '"./main.js" "bed 7"\n')
    t.match(machine.read(`${UNITS}/app.service`), /^StateDirectory=app$/m)
    t.match(machine.read(`${UNITS}/app.service`), /^SupplementaryGroups=lyre gpio dialout$/m)
    t.match(machine.read(`${UNITS}/app.service.d/00-replaced.conf`), 'MODE=night')
    t.match(machine.read(`${UNITS}/app-updates.service`), '"--group=BEDS" --name=%H')
    t.match(machine.read('/opt/lyre/.install/app/current/variables'), 'LYRE_INTERFACE="wlan0"')
    t.same(machine.list('/opt/lyre/.install/app/replaced'), ['app-updates.service', 'app.service'])
  },
)

t.test('a unit that a power cut has emptied is written again', NEEDS_PROC, async (t) => {
  const { machine, put, install } = begin(t, 'app', ['app.service', 'app-updates.service'])
  put(`${UNITS}/app-updates.service`, '')
  await install({ main: ['main.js'] })
  t.match(machine.read(`${UNITS}/app-updates.service`), '--group=FLEET')
})

t.test('settings stay until a flag changes them', NEEDS_PROC, async (t) => {
  const { machine, install } = begin(t, 'app')
  await install({
    ...named('door'),
    group: 'DOORS',
    name: 'front',
    variables: [
      ['A', '1'],
      ['B', '2'],
    ],
  })

  await install({
    variables: [
      ['A', ''],
      ['C', '3'],
    ],
  })

  t.same((await new Installer(machine, 'app').look()).settings, {
    ...named('door'),
    group: 'DOORS',
    name: 'front',
    main: ['main.js'],
    variables: [
      ['B', '2'],
      ['C', '3'],
    ],
    exclude: [],
  })
})

t.test('a name that another program has is refused', NEEDS_PROC, async (t) => {
  for (const path of [
    `${UNITS}/cron.service`,
    '/usr/lib/systemd/system/cron.service',
    '/var/lib/cron/file',
  ]) {
    const { machine, put } = begin(t, 'cron')
    put(path, '[Service]')
    await t.rejects(new Installer(machine, 'cron').look(), /belongs to another program/, path)
  }
})

t.test('a run does not install files that a later run has removed', NEEDS_PROC, async (t) => {
  const { machine, receive, install } = begin(t, 'app')
  const overtaken = new Installer(machine, 'app')
  await receive(overtaken)
  await install()
  await receive(overtaken)
  await t.rejects(overtaken.install(merge()), /another lyre install/)
})

t.test(
  'named programs replace the link to the state of a single one, and the state stays',
  NEEDS_PROC,
  async (t) => {
    const { root, machine, put, install } = begin(t, 'app')
    put('/var/lib/private/app/data', 'kept')
    fs.symlinkSync('private/app', `${root}/var/lib/app`)
    await install(named('door'))
    t.same([machine.list('/var/lib/private'), machine.read('/var/lib/app/data')], [[], 'kept'])
  },
)

t.test('machines that get the same files have the same version', NEEDS_PROC, async (t) => {
  const idAfterInstall = async () => {
    const { root, machine, receive } = begin(t, 'app')
    const installer = new Installer(machine, 'app')
    await receive(installer)
    await installer.receive([
      { entry: { name: 'bin', kind: 'folder' } },
      { entry: { name: 'bin/start', kind: 'link', target: '../main.js' } },
    ])
    await installer.saveKey(KEY, false)
    await installer.install(merge({ main: ['main.js'] }))
    return basename(dirname(fs.realpathSync(`${root}/opt/lyre/app`)))
  }
  t.equal(await idAfterInstall(), await idAfterInstall())
})

t.test('a machine of 54404f15 keeps its settings, state and data', NEEDS_PROC, async (t) => {
  const { root, machine, install, starting } = begin(t, 'shop')
  unpackSample('installed-machine.ndjson', root)
  const units = ['shop-updates.service', 'shop@door.service', 'shop@light.service']
  const found = await new Installer(machine, 'shop').look()
  t.type(found.keys.network, 'string')
  t.same(
    found.units,
    units.map((name) => ({ name, author: 'install' })),
  )

  await install({ main: ['main.js'] })
  t.has((await new Installer(machine, 'shop').look()).settings, {
    group: 'SHOPS',
    programs: wholeList([{ name: 'door' }, { name: 'light', command: wholeList(['light.mjs']) }]),
    variables: wholeList([
      ['TOKEN', 's3$cret'],
      ['LYRE_INTERFACE', '127.0.0.1'],
    ]),
    exclude: wholeList(['.env']),
  })
  t.same(starting(), units)
  t.equal(machine.read('/opt/lyre/shop/main.js'), 'new')
  t.equal(machine.read('/opt/lyre/shop/.env'), 'TOKEN=machine\n')
  t.same(machine.list('/opt/lyre/shop/orders'), ['first', 'second'])
  t.equal(machine.read('/var/lib/shop/door/starts'), 'one\ntwo\n')
})

t.test('the units of 54404f15 stay until their state has moved', NEEDS_PROC, async (t) => {
  for (let count = 0, isDone = false; !isDone; count++) {
    const { root, machine, install } = begin(t, 'shop')
    unpackSample('installed-machine.ndjson', root)
    machine.leftCount = count
    await install().catch((error) => t.match(error.message, 'power'))
    machine.leftCount = Number.POSITIVE_INFINITY
    isDone = !machine.read(`${UNITS}/shop@door.service`)?.includes('DynamicUser')
    if (!isDone) await install()
    t.same(
      [machine.list('/var/lib/private'), machine.read('/var/lib/shop/door/starts')],
      [[], 'one\ntwo\n'],
    )
  }
})

t.test('a cut during an undo leaves the old services or the new ones', NEEDS_PROC, async (t) => {
  const { root, machine, put, starting } = begin(t, 'shop')
  unpackSample('installed-machine.ndjson', root)
  const site = { machine, app: 'shop', isBooted: true }
  const settings = merge({ main: ['main.js'] }, named('bell', 'door'))
  const units = unitsOf({ app: 'shop', settings, groups: [], isInvited: false })
  for (const unit of units.keys()) put(`/opt/lyre/.install/shop/new/units/${unit}`, '')
  const backup = await backUpUnits(site)
  const allowed = [starting().join(), [...units.keys()].sort().join()]

  for (let count = 0, isDone = false; !isDone; count++) {
    await switchUnits(site, 'new', units)
    machine.leftCount = count
    await restoreUnits(site, backup).catch((error) => t.match(error.message, 'power'))
    isDone = machine.leftCount >= 0
    machine.leftCount = Number.POSITIVE_INFINITY
    t.ok(allowed.includes(starting().join()), `after ${count} changes`)
  }
  t.same(await backUpUnits(site), backup)
})

t.test('an undone takeover brings back the hand-written units', NEEDS_PROC, async (t) => {
  const { machine, install } = begin(t, 'greenhouse', GREENHOUSE)
  const site = { machine, app: 'greenhouse', isBooted: true }
  const backup = await backUpUnits(site)
  await install()
  await restoreUnits(site, backup)
  t.same(await backUpUnits(site), backup)
})

t.test('a program that is given back no longer starts at a boot', NEEDS_PROC, async (t) => {
  const { machine, install, starting } = begin(t, 'shop')
  await install(named('door', 'till'))
  const installer = new Installer(machine, 'shop')
  await installer.control('remove', 'door')
  await installer.close()
  t.same(starting().sort(), ['shop-updates.service', 'shop@till.service'])
  t.same((await installer.look()).settings.programs, [{ name: 'till' }])
})

t.test('the settings can change without the code', NEEDS_PROC, async (t) => {
  const { root, machine } = begin(t, 'shop')
  unpackSample('installed-machine.ndjson', root)
  const version = fs.realpathSync(`${root}/opt/lyre/shop`)
  const installer = new Installer(machine, 'shop')
  const settings = merge((await installer.look()).settings, { variables: [['TOKEN', 'new']] })
  await installer.install(settings, { isSettingsOnly: true })
  t.match(machine.read('/opt/lyre/.install/shop/current/variables'), 'TOKEN="new"')
  t.equal(fs.realpathSync(`${root}/opt/lyre/shop`), version)
})

t.test(
  'the updater restores the settings from before an unfinished trial',
  NEEDS_PROC,
  async (t) => {
    const { root, machine } = begin(t, 'shop')
    unpackSample('installed-machine.ndjson', root)
    const site = { machine, app: 'shop', isBooted: true }
    const backup = await backUpUnits(site)
    await saveUndoRecord(site, { generation: 'new', backup })
    t.equal(await undoInterruptedTrial(site), false, 'not before the switch')

    const settings = merge({ main: ['main.js'] })
    await switchUnits(site, 'new', unitsOf({ app: 'shop', settings, groups: [], isInvited: false }))
    t.equal(await undoInterruptedTrial(site), true)
    t.same(await backUpUnits(site), backup)
  },
)

t.test(
  'only the unit that names a secret reads it, from a file for root',
  NEEDS_PROC,
  async (t) => {
    const { root, machine, install } = begin(t, 'shop')
    await install({
      programs: [{ name: 'door', secrets: ['PIN'] }, { name: 'light' }],
      secrets: [['PIN', '4711']],
    })
    const modesOfSecrets = (unit: string) =>
      machine
        .read(`${UNITS}/${unit}.service`)
        .match(/(?<=^EnvironmentFile=)\/.*/gm)
        .filter((path) => machine.read(path).includes('PIN="4711"'))
        .map((path) => fs.statSync(root + path).mode & 0o777)
    t.same(['shop@door', 'shop@light', 'shop-updates'].map(modesOfSecrets), [[0o600], [], []])
  },
)

t.test('the nodes of a copied SD card lose their identities, and keep their data', async (t) => {
  const { root, machine, put, install } = begin(t, 'app')
  await install(named('door'))
  const state = `${root}/var/lib/app/door`
  const idOf = () => createLyre({ state, interface: '127.0.0.1', networkKey: false }).stableId
  const copied = idOf()
  put('/var/lib/app/door/data', 'mine')

  await new Installer(machine, 'app').dropIdentities()
  t.not(idOf(), copied)
  t.equal(machine.read('/var/lib/app/door/data'), 'mine')
})

t.test(
  'a copied SD card becomes blank and loses nothing, whenever the power fails',
  NEEDS_PROC,
  async (t) => {
    const own = ['/var/lib/app/door/count', '/opt/lyre/app/readings']
    const foreign = ['/var/lib/other/count', '/var/lib/app/door/photos/1', '/mnt/usb/1']
    const writable = ['/var/lib/app/door/photos', '/mnt/usb']
    const settings = merge({ ...named('fan'), writable, secrets: [['PIN', 'kept']] })

    for (let count = 0, isDone = false; !isDone; count++) {
      const { root, machine, put, install, starting } = begin(t, 'app')
      await install({ ...named('door'), secrets: [['TOKEN', 'of the door']] })
      for (const path of [...own, ...foreign]) put(path, `text of ${path}`)
      put('/etc/passwd', 'lyre-app:x:900:900::/var/lib/app:/usr/sbin/nologin\n')
      const putAside = () => new Installer(machine, 'app').putCopyAside('a', settings)

      machine.leftCount = count
      isDone = await putAside().then(
        () => true,
        () => false,
      )
      machine.leftCount = Number.POSITIVE_INFINITY
      if (!isDone) await putAside()
      t.same(starting(), [])
      t.same((await new Installer(machine, 'app').look()).settings.secrets, settings.secrets)

      await install(named('fan'))
      t.same(
        [...own, ...foreign].filter((path) => machine.read(path)),
        foreign,
      )
      const aside = `${root}/opt/lyre/.install/app/aside`
      const texts = execFileSync('find', [
        aside,
        '-type',
        'f',
        '-exec',
        'cat',
        '{}',
        '+',
      ]).toString()
      for (const text of ['of the door', ...own.map((path) => `text of ${path}`)])
        t.match(texts, text)
      t.equal(fs.statSync(aside).mode & 0o777, 0o700)
    }
  },
)

t.test(
  'what cc9643a7 has put aside outlasts an install and another copy',
  NEEDS_PROC,
  async (t) => {
    const { root, machine, install } = begin(t, 'app')
    unpackSample('installed-aside.ndjson', root)
    await install(named('fan'))
    await new Installer(machine, 'app').putCopyAside('front', merge(named('light')))
    await install(named('light'))

    const aside = '/opt/lyre/.install/app/aside'
    t.same(machine.list(aside), ['front-1', 'front-2'])
    t.equal(machine.read(`${aside}/front-1/var/lib/app/door/count`), '17\n')
    t.equal(machine.read(`${aside}/front-1/opt/lyre/app/readings`), '21.5\n')
    t.match(machine.read(`${aside}/front-1/opt/lyre/.install/app/current/settings.json`), 'TOKEN')
  },
)
