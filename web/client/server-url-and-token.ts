// Where the server of a tab is, and its token. A proxy may put several servers below paths of one
// site.

/** The server's root URL, with a trailing slash. Frameworks also load this without a page. */
export const ROOT: URL = findRoot(import.meta.url, globalThis.location?.href ?? 'file:///')
// fetch() refuses a URL with a password. The browser remembers the password anyway.
ROOT.username = ROOT.password = ''

/** The latest token of a link, which may be wrong. */
const LATEST_KEY = 'lyre-token'
/** The latest token that the server has accepted. */
const ACCEPTED_KEY = 'lyre-accepted-token'

/** The token that this page has used last. */
let usedToken: string | undefined

/**
 * @param script the URL of `lyre.js` or of a file in `lyre/`. It is empty in a user's bundle.
 * @param page lies below `app/` of the server, or else on a site that forwards `/lyre/` to it.
 */
export function findRoot(script: string, page: string): URL {
  if (script !== '') return new URL(/\/lyre\.js([?#]|$)/.test(script) ? './' : '../', script)

  const root = new URL(page)
  root.pathname = /^.*\/(?=app\/)/.exec(root.pathname)?.[0] ?? '/'
  root.search = ''
  root.hash = ''
  return root
}

/** A name in the storage of the browser that no other server of the site uses. */
export function storageKey(name: string): string {
  return name + ROOT.pathname.slice(0, -1)
}

/**
 * The token of the link. The browser keeps it, so that other pages of the same server need none in
 * their links.
 */
export function findToken(): string {
  const key = storageKey(LATEST_KEY)
  let token = tokenInLink()
  try {
    if (token !== undefined) localStorage.setItem(key, token)
    token ??= localStorage.getItem(key) ?? undefined
  } catch {
    // The user has forbidden storage.
  }
  usedToken = token ?? 'none'
  addEventListener('hashchange', followNewLink)
  return usedToken
}

/**
 * Stores the token of the link for a later join(), also on another page. Call it before a router
 * starts. The token stays in the link for bookmarks, in a form that a hash router reads as `/`.
 */
export function rememberToken(): void {
  if (typeof location === 'undefined') return
  findToken()
  history.replaceState(history.state, '', location.href.replace('#token=', '#/?token='))
}

export function handleTokenAccepted(token: string): void {
  try {
    localStorage.setItem(storageKey(ACCEPTED_KEY), token)
  } catch {
    // The user has forbidden storage.
  }
}

/**
 * Lets the browser remember the token that has worked, in place of a wrong one.
 * @returns that token, unless the link of this page has its own.
 */
export function handleTokenRefused(token: string): string | undefined {
  try {
    const key = storageKey(LATEST_KEY)
    const accepted = localStorage.getItem(storageKey(ACCEPTED_KEY))
    if (accepted === null || accepted === token) return undefined
    if (localStorage.getItem(key) === token) localStorage.setItem(key, accepted)
    return tokenInLink() === undefined ? accepted : undefined
  } catch {
    return undefined
  }
}

function tokenInLink(): string | undefined {
  return /(?:[#&]|^#\/\?)token=([\w-]+)/.exec(location.hash)?.[1]
}

/**
 * Reloads the page if the URL has a new token. The token is in the fragment, so the browser does
 * not reload by itself.
 */
function followNewLink(): void {
  if ((tokenInLink() ?? usedToken) !== usedToken) location.reload()
}
