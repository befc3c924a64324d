// Shows the HTML that a preview has answered. The console's own policy lets no text become HTML,
// so this page has another: see console.go. The inner frame runs no scripts.
addEventListener('message', e => {
  const inner = document.querySelector('iframe')
  if (!inner || e.source !== parent || typeof e.data !== 'string') return
  inner.addEventListener('load', () => parent.postMessage('shown', e.origin)) // for the test
  inner.srcdoc = e.data
})
