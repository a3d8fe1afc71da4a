/**
 * Follows a hellojohn session. Returns a function that stops it.
 * @param {object} page
 * @param {(renew: boolean) => string | null | Promise<string | null>} page.getToken
 * @param {(reason: string) => void} page.onLogout
 * @param {(event: {type: string}) => void} [page.onEvent]
 * @param {string[]} [page.nodes]
 */
export function watchSession({ getToken, onLogout, onEvent, nodes = [new URL('..', import.meta.url).href] }) {
  /** @type {WebSocket | undefined} */
  let socket
  let token = ''
  let renew = false
  let stopped = false
  let failures = 0
  let turn = 0
  let timer = 0

  function hangUp() {
    clearTimeout(timer)
    if (socket) socket.onclose = socket.onmessage = null
    socket?.close()
  }
  function stop() {
    stopped = true
    hangUp()
  }
  function logOut(reason = 'session_ended') {
    stop()
    onLogout(reason)
  }
  function retry() {
    hangUp()
    timer = setTimeout(connect, Math.random() * Math.min(30000, 500 * 2 ** failures++))
  }
  async function connect() {
    try {
      if (renew || !token) token = (await getToken(renew)) ?? ''
      if (!token && !stopped) logOut()
    } catch {
      // The old token still shows a revocation.
    }
    if (stopped) return
    renew = false
    const node = nodes[turn++ % nodes.length].replace(/^http/, 'ws').replace(/\/$/, '')
    socket = new WebSocket(`${node}/v1/me/events`)
    timer = setTimeout(retry, 15000)
    socket.onopen = () => socket?.send(token)
    socket.onclose = ({ code }) => {
      renew = code === 4401
      retry()
    }
    socket.onmessage = ({ data }) => {
      const event = JSON.parse(data)
      failures = 0
      clearTimeout(timer)
      timer = setTimeout(retry, 60000)
      if (event.type === 'logout') logOut(event.reason)
      else if (event.type !== 'ping') onEvent?.(event)
    }
  }
  connect()
  return stop
}
