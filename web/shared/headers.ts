// The headers by which the page tells tabs and visitors from programs.

/** The node of a tab has it, with the uuid of the node that serves the page. */
export const BROWSER_HEADER = 'lyre-browser'
/** Commands such as `lyre peers` have it. Chats do not announce such nodes. */
export const VISITOR_HEADER = 'lyre-visitor'
