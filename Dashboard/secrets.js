// Masks values that look like secrets until a click, against onlookers and shared screens. It is not access control.
const maskText = '••••••••';
const secretLabels = new RegExp([
  'password|passwd|passphrase|secret|token|credential|authorization|bearer|webhook',
  '(pass|pwd?|auth|dsn|salt|psk|jwt)(?![a-z])',
  '(api|app|access|account|auth|client|private|shared|signing|encryption|master|license|ssh|tls)[^a-z]?key',
].join('|'));
/** The last word of a setting that is about a secret, and is none itself. */
const measureLabels = /(?<![a-z])(ttl|timeout|lifetime|expiry|age|interval|ms|seconds|minutes|hours|days|length|limit|enabled|required)$/;
const measureValue = String.raw`(?:\d{1,9}(?:ms|[smhd])?|true|false)`;
const wholeMeasure = new RegExp(String.raw`^${measureValue}\s*$`);
/** Such as `"tokenTTL": 900,` or `TOKEN_TTL=15m`. The group is the name. */
const assignedMeasure = new RegExp(
  String.raw`(?<![\w.-])([\w.-]{1,100})["']? *[:=] *["']?${measureValue}(?=["']? *(?:[,;}\r\n]|$))`, 'g');
/** Only in nginx's syntax, because `PROXY_PASS=…` and `proxy_pass: …` are passwords. */
const nginxPass = /\b(?:proxy|fastcgi|uwsgi|scgi|grpc|memcached)_pass(?=[ \t]+[^\s:=;][^\s;]{0,500};)/g;

/** `dbPass` counts like `db_pass`. */
const lowerWords = text => text.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase();
/**
 * The rule of SecretText.swift, for names and values: a label anywhere, or `user:word@host`.
 * A mere `key` is a secret only in a variable or a file name.
 */
const hasSecretLabel = text => /_KEY|\.key|key\.pem|:[^\0- ":@]*@/.test(text) || secretLabels.test(lowerWords(text));
const isMeasureName = name => measureLabels.test(lowerWords(name));
const withoutHarmlessLabels = text =>
  text.replace(nginxPass, '').replace(assignedMeasure, (setting, name) => isMeasureName(name) ? '' : setting);
/**
 * Whether a key with these values gets a mask. A value is null where the key is absent.
 * Unlike `--mask-secrets`, whose output stays in logs, it exempts nginx's `proxy_pass` and measures such as `token_ttl`.
 * @param {string} key
 * @param {(string | null)[]} values
 */
function looksSecret(key, ...values) {
  const texts = values.filter(value => value !== null);
  if (hasSecretLabel(key)) return !isMeasureName(key) || !texts.every(text => wholeMeasure.test(text));
  return texts.some(text => hasSecretLabel(text) && hasSecretLabel(withoutHarmlessLabels(text)));
}
/**
 * The labels in a binary value show in its hex dump.
 * @param {Uint8Array} bytes
 */
const looseText = bytes => new TextDecoder().decode(bytes);
/** The element with these values of a key, or a button that a click replaces by it. */
function masked(key, values, element) {
  if (!looksSecret(key, ...values.map(bytes => bytes && looseText(bytes)))) return element;
  const mask = button(' Show value', 'mask', () => { mask.replaceWith(element); element.focus(); });
  mask.prepend(make('span', null, maskText));
  return mask;
}

/** The key whose value the user has uncovered in the editor. */
let uncoveredKey = null;
function showMask() {
  const isSecret = (open.revision > 0 || open.bytes.length > 0) && looksSecret(open.key, looseText(open.bytes));
  const isMasked = isSecret && uncoveredKey !== open.key;
  $('editor').classList.toggle('is-masked', isMasked);
  $('uncover').hidden = !isMasked;
  $('cover').hidden = !isSecret || isMasked;
}
$('uncover').addEventListener('click', () => {
  uncoveredKey = open.key;
  showMask();
  $($('value').hidden ? 'json' : 'value').focus();
});
$('cover').addEventListener('click', () => { uncoveredKey = null; showMask(); $('uncover').focus(); });
