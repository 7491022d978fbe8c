// Starts the page, once all functions are there.
// The page's own address is that of the API, behind a proxy, too.
const root = new URL('.', location.href).href;
$('examples').textContent = `curl -L -X PUT ${root}kv/greeting -d hello
curl -L ${root}kv/greeting
curl -L '${root}kv?prefix=flags/'
curl -N '${root}watch?prefix=flags/'`;
arrive();
refresh();
