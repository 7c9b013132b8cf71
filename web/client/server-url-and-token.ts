// Where the server of a tab is, and its token. A proxy may put several servers below paths of one site.

/** The server's root URL, with a trailing slash. Derived from this script's URL, which is `lyre.js` or a file in `lyre/`. */
export const ROOT: URL = new URL(
  /\/lyre\.js([?#]|$)/.test(import.meta.url) ? './' : '../',
  import.meta.url,
)
// fetch() refuses a URL with a password. The browser remembers the password anyway.
ROOT.username = ROOT.password = ''

/** The token that this page has used last. */
let usedToken: string | undefined

/** A name in the storage of the browser that no other server of the site uses. */
export function storageKey(name: string): string {
  return name + ROOT.pathname.slice(0, -1)
}

/** The token of the link. The browser keeps it, so that other pages of the same server need none in their links. */
export function findToken(): string {
  const key = storageKey('lyre-token')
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

function tokenInLink(): string | undefined {
  return /[#&]token=([\w-]+)/.exec(location.hash)?.[1]
}

/** Reloads the page if the URL has a new token. The token is in the fragment, so the browser does not reload by itself. */
function followNewLink(): void {
  if ((tokenInLink() ?? usedToken) !== usedToken) location.reload()
}
