// The script that the plugin puts before all others of a page.

/** Holds the path of the built page, which only the browser knows behind a proxy. */
export const BASE_VARIABLE = 'globalThis.lyreBase'

/**
 * Sets that variable, and does what rememberToken() of the client does. It is no module, because
 * a bundler may load the router's chunk first.
 */
export const HEAD_SCRIPT: string = String.raw`{
  const base = /^.*\/app\//.exec(location.pathname)?.[0] ?? '/'
  ${BASE_VARIABLE} = base
  const rememberToken = () => {
    const token = /^#(?:\/\?)?token=([\w-]+)$/.exec(location.hash)?.[1]
    if (!token) return
    history.replaceState(history.state, '', location.href.replace('#token=', '#/?token='))
    try {
      localStorage.setItem('lyre-token' + base.replace(/\/(app\/)?$/, ''), token)
    } catch {}
  }
  rememberToken()
  addEventListener('popstate', rememberToken)
}`
