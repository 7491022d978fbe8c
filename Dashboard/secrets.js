// Masks values that look like secrets until a click, against onlookers and shared screens. It is not access control.
const maskText = '••••••••';
const secretLabels = new RegExp([
  'password|passwd|passphrase|secret|token|credential|authorization|bearer|webhook',
  '(pass|pwd?|auth|dsn|salt|psk|jwt)(?![a-z])',
  '(api|app|access|account|auth|client|private|shared|signing|encryption|master|license|ssh|tls)[^a-z]?key',
].join('|'));
/**
 * The rule of SecretText.swift, for names and values: a label anywhere, or `user:word@host`.
 * `dbPass` counts like `db_pass`. A mere `key` is a secret only in a variable or a file name.
 * @param {(string | null)[]} texts
 */
const looksSecret = (...texts) => texts.some(text => !!text && (/_KEY|\.key|key\.pem|:[^\0- ":@]*@/.test(text)
  || secretLabels.test(text.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase())));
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
