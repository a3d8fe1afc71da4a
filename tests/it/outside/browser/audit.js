// What a page does wrong for those who see little, use no mouse, or have a small screen; runs in the page, by WebDriver.
const faults = [];
const fault = (what, element) => faults.push(element ? `${what}: ${element.outerHTML.slice(0, 160)}` : what);
const shown = element => element.checkVisibility({visibilityProperty: true}) && element.getClientRects().length > 0;

// WCAG 2.2, "relative luminance" and "contrast ratio".
const parts = color => {
  const [red, green, blue, alpha = 1] = color.match(/[\d.]+/g).map(Number);
  return {rgb: [red, green, blue], alpha};
};
const luminance = rgb => {
  const [red, green, blue] = rgb.map(value => {
    const part = value / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
};
const contrast = (one, other) => {
  const [dark, light] = [luminance(one), luminance(other)].sort((a, b) => a - b);
  return (light + 0.05) / (dark + 0.05);
};
const ground = element => {
  for (let at = element; at; at = at.parentElement) {
    const {rgb, alpha} = parts(getComputedStyle(at).backgroundColor);
    if (alpha === 1) return rgb;
    if (alpha > 0) fault('a ground that lets others through cannot be judged', at);
  }
  return [255, 255, 255];
};
const readable = (element, color, least) => {
  const {rgb, alpha} = parts(color);
  const ratio = contrast(rgb, ground(element));
  if (alpha < 1 || ratio < least) fault(`contrast of ${ratio.toFixed(2)}, not ${least}`, element);
};

const root = document.documentElement;
if (!root.lang) fault('no lang');
if (!document.title) fault('no title');
if (document.querySelectorAll('h1').length !== 1 || document.querySelectorAll('main').length !== 1) fault('not one h1 and one main');
if (root.scrollWidth > root.clientWidth) fault(`${root.scrollWidth} pixels wide on ${root.clientWidth}`);

const ids = [...document.querySelectorAll('[id]')].map(element => element.id);
if (new Set(ids).size !== ids.length) fault(`an id twice: ${ids}`);
for (const element of document.querySelectorAll('[aria-describedby]')) {
  if (!element.getAttribute('aria-describedby').split(' ').every(id => document.getElementById(id))) fault('described by nothing', element);
}

const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
while (texts.nextNode()) {
  const element = texts.currentNode.parentElement;
  if (texts.currentNode.data.trim() && shown(element)) readable(element, getComputedStyle(element).color, 4.5);
}

for (const field of document.querySelectorAll('input:not([type=hidden]), select, textarea')) {
  const labels = [...field.labels, document.getElementById(field.getAttribute('aria-labelledby'))];
  // A hidden one is there for password managers.
  if (!field.hidden && !field.ariaLabel && !labels.some(label => label?.textContent.trim())) fault('no label', field);
  if (!shown(field)) continue;
  // A switch has no text, so its track must stand out.
  if (field.role === 'switch') readable(field.parentElement, getComputedStyle(field).backgroundColor, 3);
  else readable(field, getComputedStyle(field).color, 4.5);
}

// A finger needs 44 pixels. On a wide screen the console is denser, and keeps to WCAG 2.5.8.
const size = innerWidth < 1024 ? 44 : 24;
const before = document.activeElement;
for (const target of document.querySelectorAll('a, button, input:not([type=hidden]), select, textarea, summary')) {
  if (!shown(target)) continue;
  // A link inside a sentence is as high as its line; a box may be hit by its label.
  const sentence = target.tagName === 'A' && target.parentElement.textContent.trim() !== target.textContent.trim()
    && getComputedStyle(target).display === 'inline';
  const areas = [target, ...(target.labels ?? [])].map(element => element.getBoundingClientRect());
  if (!sentence && !areas.some(area => area.width >= size && area.height >= size)) fault(`smaller than ${size} pixels`, target);
  target.focus();
  const style = getComputedStyle(target);
  if (document.activeElement !== target) fault('takes no focus', target);
  else if (style.outlineStyle === 'none' || parseFloat(style.outlineWidth) < 2) fault('focus is not seen', target);
  else if (target.ariaInvalid === 'true' && style.outlineColor === style.borderTopColor) fault('focus looks like the error', target);
  else readable(target.parentElement, style.outlineColor, 3);
}
before.focus();
return faults;
