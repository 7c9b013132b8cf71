/**
 * `lyre install` as a user runs it. Its machines are folders, with stand-ins for ssh, sudo and
 * systemd, and real programs.
 */

import * as fs from 'node:fs'
import t from 'tap'
import { begin, NEEDS_MOUNTS, PROGRAM, write } from '../../../support/stand-ins.ts'

t.test('two commands give sealed machines that take updates', NEEDS_MOUNTS, async (t) => {
  const { project, addMachine, lyre, on } = await begin(t)
  const first = addMachine('pi-1.local', 'pi-1', 'open sesame')
  const second = addMachine('second', 'pi-2')
  await lyre('secure')
  const planned = await lyre('install second --app app --dry-run')
  t.match(planned, { code: 0, text: /would run main.mjs as app.service/ })
  t.same(
    [...fs.readdirSync(`${second}/opt`), ...fs.readdirSync(`${second}/tmp`)],
    [],
    'a dry run leaves nothing',
  )

  const installed = await lyre('install pi-1.local absent second --app app', 'wrong\nopen sesame\n')
  t.match(installed, {
    code: 1,
    text: /pi-1.local: ok, as pi-1\n.*second: ok, as pi-2\n/s,
    errors: /absent: cannot start.*No route to host.*1 of 3 machines have failed: absent/s,
  })
  t.equal(fs.statSync(`${first}/etc/lyre/network.key`).mode & 0o777, 0o640)
  const status = await on(
    'pi-1.local',
    'setpriv --reuid 1000 --regid 1000 --init-groups lyre status',
  )
  t.match(
    status,
    { code: 0, text: /pi-1\/app .* ok.*pi-2\/app .* ok/s },
    'the user has lyre status',
  )

  write(`${project}/app/main.mjs`, `${PROGRAM}lyre.set('mode', 'deployed')`)
  fs.chmodSync(`${project}/app/main.mjs`, 0o644)
  t.match(await lyre('deploy app --group FLEET --expect pi-1,pi-2 --probation 3s'), { code: 0 })
  t.match((await lyre('values mode')).text, /pi-1\/app.*deployed.*pi-2\/app.*deployed/s)

  write(`${project}/app/main.mjs`, 'throw new Error("no sensor")')
  t.match(await lyre('deploy app --group FLEET --probation 20s'), { code: 1 })
  t.match(await lyre('install second pi-1.local --app app', 'open sesame\n'), {
    code: 1,
    errors:
      /app.service does not keep running.*Error: no sensor.*run again.*pi-1.local: left as it was/s,
  })

  t.match(await lyre('install second --app app --group SHOP --dry-run'), {
    errors: /leaves the group FLEET, and this replaces its app/,
  })
  t.match(await lyre('install second --app app --remove'), { code: 0 })
  t.same(fs.readdirSync(`${second}/etc/systemd/system`), ['multi-user.target.wants'])
  t.ok(fs.existsSync(`${second}/var/lib/app/lyre-identity.json`), 'the state stays')
  t.match(await lyre('install second --app app'), { code: 1, errors: /add --group FLEET/ })
})

t.test(
  'a machine becomes a device, and keeps what the flags have said',
  NEEDS_MOUNTS,
  async (t) => {
    const { addMachine, lyre } = await begin(t)
    const root = addMachine('pi', 'raspberrypi')
    await lyre('devices init --name laptop')
    const flags =
      '--as door --role guard --node lock --program lock,bell --env LYRE_INTERFACE=127.0.0.1 --env MODE=$x"%i'
    const first = await lyre(`install pi --app app ${flags}`)
    t.match(first, { code: 0, text: /ok, as door/ })
    t.notMatch(first.text, /signature/, 'the laptop has signed the files as the machine has them')
    const home = fs.readlinkSync(`${root}/opt/lyre/app`).split('/')[0]
    t.match(fs.readFileSync(`${root}/opt/lyre/${home}/state.json`, 'utf8'), /"proof"/)
    const key = fs.readFileSync(`${root}/etc/lyre/network.key.device`, 'utf8')
    t.match(await lyre('install pi --app app'), { code: 0, text: /keep the keys.*ok, as door/s })
    t.match((await lyre('values mode')).text, /^door\/bell .*\$x\\?"%i.*^lock .*\$x\\?"%i/ms)
    t.match(await lyre('install pi --app app --role guard,light'), { code: 0 })
    t.match((await lyre('devices')).text, /door .*guard, ?light.*lock/)
    t.equal(fs.readFileSync(`${root}/etc/lyre/network.key.device`, 'utf8'), key)
  },
)

t.test('each copy of an image becomes a device of its own', NEEDS_MOUNTS, async (t) => {
  const { project, addMachine, lyre, on } = await begin(t)
  const root = addMachine('image', 'card')
  await lyre('devices init --name laptop')
  await lyre('devices invite cards.invite --count 1')
  fs.cpSync(project, `${root}/tmp/project`, { recursive: true })
  write(`${root}/run/offline`, '')
  const command =
    '~/.nvm/versions/node/v20/bin/node node_modules/lyre/dist/src/cli/main.js install --local --app app'
  const built = await on(
    'image',
    `cd /tmp/project; ${command} --invitation cards.invite --env LYRE_INTERFACE=127.0.0.1`,
  )
  t.match(built, { code: 0, text: /start at the next boot/ })
  t.same(
    [...fs.readdirSync(`${root}/etc/lyre`), ...fs.readdirSync(`${root}/var/lib`)],
    ['invitation'],
  )

  await on('image', 'systemctl start app-updates.service')
  t.match(await lyre('pair --invitation cards.invite --wait 2m'), {
    code: 0,
    text: /card .*is a device now/,
  })
})

t.test('a machine says what it lacks', NEEDS_MOUNTS, async (t) => {
  const { top, addMachine, lyre } = await begin(t)
  const root = addMachine('pi', 'pi', 'secret')
  await lyre('secure')
  t.match(await lyre('install pi --app app'), { code: 1, errors: /sudo needs a password/ })
  await lyre(`secure --key ${root}/etc/lyre/network.key`)
  t.match(await lyre('install pi --app app', 'secret\n'), {
    code: 1,
    errors: /another network: --replace/,
  })
  t.same(fs.readdirSync(`${top}/pi/opt`), [])
})

t.test('a second project may not take the names of the first', NEEDS_MOUNTS, async (t) => {
  const { project, env, addMachine, lyre } = await begin(t)
  const root = addMachine('pi.local', 'pi')
  delete env.LYRE_INSTALL_ENV
  const install = (name) => {
    const programs = { sensor: { run: 'main.mjs' } }
    const machines = { pi: { programs: ['sensor'], env: { LYRE_INTERFACE: '127.0.0.1' } } }
    write(`${project}/lyre.jsonc`, JSON.stringify({ name, app: 'app', programs, machines }))
    return lyre('install --yes')
  }

  t.match(await install('heat'), { code: 0 })
  t.match(await install('cold'), { code: 1, errors: /heat already runs pi\/sensor/ })
  t.notOk(fs.existsSync(`${root}/opt/lyre/cold`))
})

t.test(
  'a writable folder that is missing or closed is named, and stays',
  NEEDS_MOUNTS,
  async (t) => {
    const { project, env, addMachine, lyre } = await begin(t)
    const root = addMachine('pi.local', 'pi')
    delete env.LYRE_INSTALL_ENV
    for (const name of ['open', 'closed']) fs.mkdirSync(`${root}/${name}`)
    fs.chmodSync(`${root}/open`, 0o777)
    const machine = {
      programs: ['one'],
      env: { LYRE_INTERFACE: '127.0.0.1' },
      writable: ['/open', '/closed', '/gone'],
    }
    const programs = { one: { run: 'main.mjs' } }
    write(
      `${project}/lyre.jsonc`,
      JSON.stringify({ name: 'app', app: 'app', programs, machines: { pi: machine } }),
    )

    const { code, errors } = await lyre('install --yes')
    t.equal(code, 0, errors)
    t.match(errors, /in \/closed, as the user lyre-app.*in \/gone, which is missing/s)
    t.notMatch(errors, '/open')
    t.equal(fs.statSync(`${root}/closed`).uid, 0)
  },
)

t.test('a failure shows the message of a crash above a long dump', NEEDS_MOUNTS, async (t) => {
  const { project, addMachine, lyre } = await begin(t)
  addMachine('pi', 'pi')
  await lyre('secure')
  t.has(await lyre('install pi --app app'), { code: 0 })

  write(
    `${project}/app/main.mjs`,
    `const peer = Object.fromEntries(Array.from({ length: 500 }, (_, key) => ['field' + key, key]))
throw Object.assign(new Error(['no', 'fan'].join(' ')), { peer })`,
  )
  for (const line of ['deploy app --group FLEET --probation 1s', 'install pi --app app'])
    t.match(await lyre(line), { code: 1, errors: /Error: no fan/ })
})
