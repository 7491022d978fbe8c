// Masks values that look like secrets until a click, against onlookers and shared screens. It is no access control.
const maskText = '••••••••';
const secretWords = /passw(or)?d|passphrase|secret|token|credential|(^|[^a-z])(pass|pwd?|dsn|salt)([^a-z]|$)/;
const secretKeys = /(api|app|access|auth|private|signing|encryption|master|license|ssh)[^a-z]?key|\.key$|key\.pem$/;
/** `dbPass` counts like `db_pass`. A mere `key` is a secret only in a variable, such as `STRIPE_KEY`. */
function isSecretName(name) {
  const words = name.replace(/([a-z])([A-Z])/g, '$1_$2').toLowerCase();
  return secretWords.test(words) || secretKeys.test(words) || /_KEY$/.test(name);
}
/** A private key, a URL with a password, or a setting with the name of a secret. */
function hasSecret(text) {
  if (/PRIVATE KEY-----|:\/\/[^\s/:@]{0,200}:[^\s/@]{1,500}@/.test(text)) return true;
  for (const [, name] of text.matchAll(/(?<![\w.-])([\w.-]{2,80})["']? ?[:=]/g)) if (isSecretName(name)) return true;
  return false;
}
/** The element with these texts of a key, or a button that a click replaces by it. */
function masked(key, texts, element) {
  if (!isSecretName(key) && !texts.some(text => text && hasSecret(text))) return element;
  const mask = button(`${maskText} Show`, 'mask', () => { mask.replaceWith(element); element.focus(); });
  return mask;
}

/** The key whose value the user has uncovered in the editor. */
let uncoveredKey = null;
function showMask() {
  const isSecret = open.revision > 0 && (isSecretName(open.key) || hasSecret(open.shown));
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
